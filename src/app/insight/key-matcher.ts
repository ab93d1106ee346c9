import { withOneSeparator } from "../../history/index.ts";

/** How a key belongs to one of the names that an outage is about. */
export interface KeyMatch {
  /** `name`: the key contains the name. `team`: its first segment begins the name, as `shop/port` does `shop-web`. */
  readonly by: "name" | "team";
  readonly name: string;
}

export interface KeyOwners {
  /** The names of the affected services, or that of a node. */
  readonly names: readonly string[];
  /** The services among the names that also claim their team's keys. */
  readonly ofTeams: readonly string[];
  /** Lists all services, which may be thousands. A key that contains one of these names is no key of a whole team. */
  readonly services: () => readonly string[];
}

/** A mirror writes its record there with each change, which never causes the failure of its service. */
const MIRROR_RECORDS = "konsul/mirror/";

/** Returns a function that tells to which name a key belongs; undefined: to none. */
export function keyMatcher({ names, ofTeams, services }: KeyOwners): (key: string) => KeyMatch | undefined {
  const words = names.map(withOneSeparator);
  // Each key is compared only with the services whose first word it has.
  let byFirstWord: ReadonlyMap<string | undefined, readonly string[]> | undefined;
  const namesService = (path: string): boolean => {
    byFirstWord ??= Map.groupBy(services().map(withOneSeparator), (name) => wordsOf(name)[0]);
    return wordsOf(path).some((word) => byFirstWord?.get(word)?.some((name) => containsWord(path, name)) === true);
  };
  return (key) => {
    if (key.startsWith(MIRROR_RECORDS)) return undefined;
    const path = withOneSeparator(key);
    const name = names[words.findIndex((word) => containsWord(path, word))];
    if (name !== undefined) return { by: "name", name };
    const team = path.slice(0, key.indexOf("/") + 1);
    const member = team === "" ? undefined : ofTeams.find((one) => withOneSeparator(one).startsWith(team));
    return member === undefined || namesService(path) ? undefined : { by: "team", name: member };
  };
}

/** A text that every key of the service's team contains, once both have one separator. */
export function teamTextOf(service: string): string {
  return `${withOneSeparator(service).split("/", 1)[0] ?? ""}/`;
}

function wordsOf(text: string): readonly string[] {
  return text.match(/[\p{L}\d]+/gu) ?? [];
}

/** Whether a key contains a name as a word: `web` is in `config/web/port`, but not in `config/webhook`. */
function containsWord(key: string, name: string): boolean {
  if (!key.includes(name)) return false;
  const parts = key.split(name);
  return parts.some((before, place) => {
    const after = parts[place + 1];
    return after !== undefined && !/[\p{L}\d]$/u.test(before) && !/^[\p{L}\d]/u.test(after);
  });
}
