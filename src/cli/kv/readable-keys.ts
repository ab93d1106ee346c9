// A list with values is denied as a whole if any key is, so such a token reads its keys one by one.
import { fromUtf8, parseExact, urlKey } from "../../base/index.ts";
import { toFields, type Fields } from "../../bulk/index.ts";
import { failure, type Client } from "../agent-api/client.ts";
import { listIn } from "../agent-api/json-record.ts";
import { pathOf } from "./keys.ts";

const PAGE_ROWS = 1000;

/** Whether the token is denied the list of the whole prefix. @throws CommandFailed */
export async function isReadInPart(client: Client, prefix: string): Promise<boolean> {
  return (await client.request("GET", pathOf(undefined, { prefix, limit: "1" }))).status === 403;
}

/** It has every readable key that exists during the whole call. @throws CommandFailed */
export async function readableNames(client: Client, prefix: string): Promise<ReadonlySet<string>> {
  const query = { prefix, rows: "true", readable: "true", consistent: "true", limit: String(PAGE_ROWS) };
  const names = new Set<string>();
  for (let offset = 0; ;) {
    const page = await client.json("GET", pathOf(undefined, { ...query, offset: String(offset) }));
    const keys = listIn(page, "rows").map(({ key }) => String(key));
    // Pages overlap by one row. If that is new, deletions have moved other rows to the page before.
    const hasGap = offset > 0 && !names.has(keys[0] ?? "");
    offset += hasGap ? 1 - PAGE_ROWS : PAGE_ROWS - 1;
    if (hasGap) continue;
    for (const key of keys) names.add(key);
    if (keys.length < PAGE_ROWS) return names;
  }
}

/** Reads a key as a list would show it. Returns undefined if it does not exist. @throws CommandFailed */
export async function readableKey(
  client: Client,
  key: string,
  when: { readonly at?: string } = {},
): Promise<Fields | undefined> {
  const response = await client.request("GET", pathOf(urlKey(key), { ...when, consistent: "true" }));
  if (response.status < 300) return toFields(parseExact(fromUtf8(response.bytes)));
  if (response.status === 410) return { key, erased: true };
  if (response.status === 404) return undefined;
  throw failure(response);
}
