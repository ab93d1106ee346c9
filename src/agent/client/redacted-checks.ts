import type { ShownChecks } from "../../api/http/index.ts";
import { redactedCheckOf, type CopiedRow, type RegistryQueries } from "../../fsm/index.ts";

/** The cached catalog checks that lack their headers, body or command. Most clusters have none. */
export class RedactedChecks {
  /** By the row's section and key. The names are in lower case. */
  readonly #places = new Map<string, { readonly node: string; readonly service: string }>();

  clear(): void {
    this.#places.clear();
  }

  /** Call this for each row that the cache takes. @throws MalformedBytes */
  note(row: CopiedRow): void {
    const check = redactedCheckOf(row);
    if (check === undefined && this.#places.size === 0) return;
    const key = `${row.section} ${row.key.toBase64()}`;
    if (check === undefined) this.#places.delete(key);
    else this.#places.set(key, { node: check.node.toLowerCase(), service: check.service.toLowerCase() });
  }

  /** Whether a response may have one of them. `rawName` is that of the request's path. */
  areAmong(shown: ShownChecks, rawName: string, registry: Pick<RegistryQueries, "instancesOn">): boolean {
    if (this.#places.size === 0) return false;
    const name = decodeURIComponent(rawName).toLowerCase();
    return this.#places.values().some(({ node, service }) => {
      if (shown === "all") return true;
      if (shown === "of-node") return node === name;
      if (service !== "" || shown === "of-service") return service === name;
      return registry.instancesOn(node).some(({ instance }) => instance.service.toLowerCase() === name);
    });
  }
}
