import type { Reach } from "../../../acl/index.ts";
import type { List } from "../lists.ts";
import type { Query } from "../query.ts";
import { demandSome, ReadableNames } from "../readable.ts";
import { onEveryService } from "../rights.ts";
import type { Call } from "../route.ts";

/** With `?readable`, limits a list to the services that the client can read. @throws ApiError (or rejects with one) */
export async function readableServices({ caller }: Pick<Call, "caller">, query: Query): Promise<Pick<List, "reach">> {
  if (!query.flag("readable")) return {};
  await demandSome(caller, "service", { prefix: "", needs: onEveryService("service")() });
  return { reach: () => caller.reach("service") };
}

/** A predicate for the service names that a list may include. */
export function shownServices(reach: Reach | undefined): (name: string) => boolean {
  const names = reach && new ReadableNames(reach, "service");
  return (name) => names?.allows(name) ?? true;
}
