import { err, ok, type Result } from "./result.ts";

/** The months, and the weekdays from Sunday on. Any beginning of a name is its abbreviation; `|` adds another form. */
const LANGUAGES: readonly (readonly [months: string, weekdays: string])[] = [
  [
    "january february march april may june july august september october november december",
    "sunday monday tuesday wednesday thursday friday saturday",
  ],
  [
    "januar|jänner februar märz|mrz april mai juni juli august september oktober november dezember",
    "sonntag montag dienstag mittwoch donnerstag freitag samstag",
  ],
  [
    "janvier février mars avril mai juin juillet août septembre octobre novembre décembre",
    "dimanche lundi mardi mercredi jeudi vendredi samedi",
  ],
  [
    "enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre",
    "domingo lunes martes miércoles jueves viernes sábado",
  ],
  [
    "gennaio febbraio marzo aprile maggio giugno luglio agosto settembre ottobre novembre dicembre",
    "domenica lunedì martedì mercoledì giovedì venerdì sabato",
  ],
  [
    "janeiro fevereiro março abril maio junho julho agosto setembro outubro novembro dezembro",
    "domingo segunda terça quarta quinta sexta sábado",
  ],
  [
    "januari februari maart|mrt april mei juni juli augustus september oktober november december",
    "zondag maandag dinsdag woensdag donderdag vrijdag zaterdag",
  ],
  [
    "januari februari mars april maj juni juli augusti september oktober november december",
    "söndag måndag tisdag onsdag torsdag fredag lördag",
  ],
  [
    "stycznia lutego marca kwietnia maja czerwca lipca sierpnia września października listopada grudnia",
    "niedziela poniedziałek|pn wtorek środa czwartek piątek|pt sobota",
  ],
  ["января февраля марта апреля мая июня июля августа сентября октября ноября декабря", "вс пн вт ср чт пт сб"],
  [
    "",
    "日曜日|星期日|일 月曜日|星期一|월 火曜日|星期二|화 水曜日|星期三|수 木曜日|星期四|목 金曜日|星期五|금 土曜日|星期六|토",
  ],
];

interface Names {
  /** January is 1. */
  readonly month: number | undefined;
  readonly weekdays: readonly number[] | undefined;
}

/** Reads a weekday and then a month, both of one language. The order matters: "mar mar" is a Tuesday in March. */
export function monthAndWeekdayOf(words: readonly string[], hasMonth: boolean): Result<Names, string> {
  const [weekday, month] = hasMonth ? [words.at(-2), words.at(-1)] : [words.at(-1), undefined];
  const unknown = words.find((word) => LANGUAGES.flat().every((names) => placesOf(word, names).length === 0));
  if (unknown !== undefined) return err(`"${unknown}" is no month, weekday or known time zone`);
  if (words.length === 0) return ok({ month: undefined, weekdays: undefined });
  const readings = LANGUAGES.map(([months, weekdays]) => ({
    months: month === undefined ? [-1] : month.length < 3 ? [] : placesOf(month, months),
    weekdays: weekday === undefined ? [-1] : placesOf(weekday, weekdays),
  })).filter(({ months, weekdays }) => months.length > 0 && weekdays.length > 0);
  const [first, ...others] = new Set(readings.flatMap(({ months }) => months));
  if (first === undefined || others.length > 0 || words.length > (hasMonth ? 2 : 1))
    return err(`"${words.join(" ")}" does not name one date`);
  return ok({
    month: month === undefined ? undefined : first + 1,
    weekdays: weekday === undefined ? undefined : readings.flatMap(({ weekdays }) => weekdays),
  });
}

function placesOf(word: string, names: string): number[] {
  const fits = (name: string): boolean => name === word || (word.length > 1 && name.startsWith(word));
  return names.split(" ").flatMap((forms, place) => (forms.split("|").some(fits) ? [place] : []));
}
