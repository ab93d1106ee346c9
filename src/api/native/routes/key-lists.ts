import { parameter } from "../../http/index.ts";
import {
  listEntries,
  listExpiring,
  listFolders,
  listNames,
  listRows,
  listSizes,
  searchKeys,
} from "../keys/list-keys.ts";
import { MAX_AGE } from "../lists.ts";
import { mode, withModes, type Mode } from "../modes.ts";
import { KEY_READ_PARAMETERS } from "../parameters.ts";
import { HISTORY_FAILURES, POINT_IN_TIME } from "../past/time-parameter.ts";
import { toList, toListValues } from "../permissions.ts";
import { Query } from "../query.ts";
import { READABLE } from "../readable.ts";
import type { Router } from "../router.ts";
import { KEY_NAME_PAGE, KEY_PAGE, KEY_PREVIEW_PAGE, KEY_SEARCH, KEY_SIZES, KEY_TREE_LEVEL } from "../schemas/keys.ts";

/** Consul reads a prefix with `?recurse`. */
export const READ_ALTERNATIVES = new Map([["recurse", "to read the keys under a prefix, use GET /kv/?prefix=PREFIX"]]);

export const PREFIX = parameter("prefix", "string", "only keys with this prefix");

const KEYS = parameter("keys", "boolean", "only the keys, without values");
const LIMIT = parameter("limit", "integer", "the page size, 1 to 10000");
const AFTER = parameter("after", "string", "the `next` of the previous page");
const AT = parameter(
  "at",
  "string",
  `lists the keys at a point in time: ${POINT_IN_TIME}. For consistent paging, pass 0, then the \`at\` of the first page`,
);
const FOLDERS = parameter("folders", "boolean", "only the next level: longer prefixes with their key counts, and keys");
const SIZES = parameter(
  "sizes",
  "boolean",
  "the 100 largest prefixes that end in a slash, with their bytes and key counts",
);
const ROWS = parameter("rows", "boolean", "keys with an excerpt of their values, and the total count");
const ENDING = parameter("ending", "boolean", "like `rows`, but only keys with a TTL or lease, sorted by expiry");
const OFFSET = parameter("offset", "integer", "with `rows`: the number of keys to skip");
const SEARCH = parameter(
  "search",
  "string",
  "keys whose name or value contains this text, case-insensitive; stops after a second and returns `next`",
);

export function keyListRoute(router: Router): void {
  const shared = {
    summary: "Lists keys in byte order",
    query: [PREFIX, MAX_AGE, ...KEY_READ_PARAMETERS],
    alternatives: READ_ALTERNATIVES,
    failures: HISTORY_FAILURES,
  };
  const needs = unlessFiltered(toListValues);
  const modes = [
    mode(searchKeys, { when: [SEARCH], query: [LIMIT, AFTER, READABLE], needs, response: KEY_SEARCH }),
    mode(listExpiring, { when: [ENDING], query: [LIMIT, READABLE], needs, response: KEY_PREVIEW_PAGE }),
    mode(listSizes, { when: [SIZES], query: [READABLE], needs, response: KEY_SIZES }),
    mode(listFolders, { when: [FOLDERS], query: [READABLE], needs: unlessFiltered(toList), response: KEY_TREE_LEVEL }),
    mode(listRows, { when: [ROWS], query: [LIMIT, OFFSET, READABLE], needs, response: KEY_PREVIEW_PAGE }),
    mode(listNames, { when: [KEYS], query: [LIMIT, AFTER, AT], needs: toList, response: KEY_NAME_PAGE }),
    mode(listEntries, { query: [LIMIT, AFTER, AT], needs: toListValues, response: KEY_PAGE }),
  ];
  router.get("/kv/", ...withModes(shared, modes));
}

/** With `?readable`, the handler checks each key. */
function unlessFiltered(needs: Mode["needs"]): Mode["needs"] {
  return (call) => (new Query(call.url).flag("readable") ? [] : needs(call));
}
