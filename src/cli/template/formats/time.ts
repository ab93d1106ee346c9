const MONTHS = [
  "January",
  "February",
  "March",
  "April",
  "May",
  "June",
  "July",
  "August",
  "September",
  "October",
  "November",
  "December",
];
const DAYS = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];
const PARTS =
  /January|Jan(?!\p{Ll})|Monday|Mon(?!\p{Ll})|MST|2006|002|__2|_2(?!006)|0[1-6]|15|PM|pm|[-Z]07:00:00|[-Z]070000|[-Z]07:00|[-Z]0700|[-Z]07|[.,](?:0+|9+)(?!\d)|[1-5]/gu;

/** Formats a time in UTC with a Go layout such as 2006-01-02 15:04:05. */
export function formatTime(moment: Date, layout: string): string {
  const [month, day, hour] = [moment.getUTCMonth(), moment.getUTCDate(), moment.getUTCHours()];
  const year = moment.getUTCFullYear();
  const monthName = MONTHS[month] ?? "";
  const dayName = DAYS[moment.getUTCDay()] ?? "";
  const dayOfYear = (Date.UTC(year, month, day) - Date.UTC(year, 0, 0)) / 86_400_000;
  const hour12 = hour % 12 === 0 ? 12 : hour % 12;
  const parts: Readonly<Record<string, string | number>> = {
    January: monthName,
    Jan: monthName.slice(0, 3),
    Monday: dayName,
    Mon: dayName.slice(0, 3),
    MST: "UTC",
    "2006": String(year).padStart(4, "0"),
    "002": String(dayOfYear).padStart(3, "0"),
    __2: String(dayOfYear).padStart(3),
    _2: String(day).padStart(2),
    "01": two(month + 1),
    "02": two(day),
    "03": two(hour12),
    "04": two(moment.getUTCMinutes()),
    "05": two(moment.getUTCSeconds()),
    "06": two(year % 100),
    "15": two(hour),
    PM: hour < 12 ? "AM" : "PM",
    pm: hour < 12 ? "am" : "pm",
    "1": month + 1,
    "2": day,
    "3": hour12,
    "4": moment.getUTCMinutes(),
    "5": moment.getUTCSeconds(),
  };
  return layout.replaceAll(PARTS, (part) => {
    if (part.startsWith("Z")) return "Z";
    if (part.startsWith("-")) return part.replaceAll(/\d/g, "0").replace("-", "+");
    if (/^[.,]/.test(part)) return fraction(moment, part);
    return String(parts[part] ?? part);
  });
}

function two(value: number): string {
  return String(value).padStart(2, "0");
}

/** `.000` keeps trailing zeros, and `.999` drops them. */
function fraction(moment: Date, part: string): string {
  const digits = String(moment.getUTCMilliseconds())
    .padStart(3, "0")
    .padEnd(9, "0")
    .slice(0, part.length - 1);
  if (part.includes("0")) return part.charAt(0) + digits;
  const kept = digits.replace(/0+$/, "");
  return kept === "" ? "" : part.charAt(0) + kept;
}
