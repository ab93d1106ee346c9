import type { ShownChecks } from "../../api/http/index.ts";
import { asciiLower, redactedCheckOf, type CheckRow, type CopiedRow, type RegistryQueries } from "../../fsm/index.ts";

/** A list of checks, with the name in its path. `own` has a node's checks without those of its instances. */
type List = `${Exclude<ShownChecks, "of-instances"> | "own"} ${string}`;

/** The cached catalog checks that lack their headers, body or command. Most clusters have none. */
export class RedactedChecks {
  /** The lists that have each check, by its row's section and key. */
  readonly #lists = new Map<string, readonly List[]>();
  readonly #counts = new Map<List, number>();

  clear(): void {
    this.#lists.clear();
    this.#counts.clear();
  }

  /** Call this for each row that the cache takes. @throws MalformedBytes */
  note(row: CopiedRow): void {
    const check = redactedCheckOf(row);
    if (check === undefined && this.#lists.size === 0) return;
    const key = `${row.section} ${row.key.toBase64()}`;
    this.#count(this.#lists.get(key) ?? [], -1);
    if (check === undefined) return void this.#lists.delete(key);
    const lists = listsOf(check);
    this.#lists.set(key, lists);
    this.#count(lists, 1);
  }

  /** Whether a response may have one of them. `rawName` is that of the request's path. Their number does not matter. */
  areAmong(
    shown: ShownChecks,
    rawName: string,
    registry: Pick<RegistryQueries, "moment" | "serviceNamesLike">,
  ): boolean {
    if (this.#lists.size === 0) return false;
    const name = asciiLower(decodeURIComponent(rawName));
    if (shown !== "of-instances") return this.#counts.has(`${shown} ${name}`);
    if (this.#counts.has(`of-service ${name}`)) return true;
    const spellings = this.#counts.has("of-service ") ? registry.serviceNamesLike(name) : [];
    const instances = spellings.values().flatMap((service) => registry.moment().instances(service));
    return instances.some(({ node }) => this.#counts.has(`own ${asciiLower(node.name)}`));
  }

  #count(lists: readonly List[], change: 1 | -1): void {
    for (const list of lists) {
      const count = (this.#counts.get(list) ?? 0) + change;
      if (count === 0) this.#counts.delete(list);
      else this.#counts.set(list, count);
    }
  }
}

/** A node's own checks are those of the service without a name. */
function listsOf({ node, service, status }: CheckRow): readonly List[] {
  const lists: List[] = [
    "of-state any",
    `of-state ${status}`,
    `of-service ${asciiLower(service)}`,
    `of-node ${asciiLower(node)}`,
  ];
  return service === "" ? [...lists, `own ${asciiLower(node)}`] : lists;
}
