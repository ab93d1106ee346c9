import { format } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";
import { QUERY_LIMITS, SESSION_LIMITS } from "../limits.ts";
import type { StoredRowFormat } from "../state/row-format.ts";

const { flag, list, optional, pair, record, text, u32, u53 } = format;

const word = text(QUERY_LIMITS.textBytesMax);
const words = list(word, QUERY_LIMITS.itemsMax);
const pairs = list(pair(word, word), QUERY_LIMITS.itemsMax);

/** Which instances a query selects. In a template, each text but the names of `pairs` may have variables. */
const selection = record({
  service: word,
  /** An instance must have each, or lack it if it begins with `!`. */
  tags: words,
  isOnlyPassing: flag,
  ignoredChecks: words,
  nodeMeta: pairs,
  serviceMeta: pairs,
  /** A node, `_agent` or `_ip`; empty: none. */
  near: word,
  nearestCount: u32,
  datacenters: words,
  /** The client gave `datacenters` as `Targets`. */
  hasTargets: flag,
});

const template = optional(record({ pattern: word, removesEmptyTags: flag }));

const queryFields = {
  /** A UUID in lower case. */
  id: text(36),
  /** Of a template: the prefix that it matches. Empty for any other query: it is found by its ID alone. */
  name: text(QUERY_LIMITS.nameBytesMax),
  /** Empty: none. */
  session: text(SESSION_LIMITS.idBytesMax),
  /** Of the token that filters the result; empty: the reader's permissions do. */
  secretHash: text(64),
  template,
  /** A `Template` without a `Type`. It has no effect, but Consul's clients expect to read it back. */
  untypedTemplate: template,
  selection,
  /** For DNS, in the client's words; empty: none. */
  ttl: text(64),
};
const row = record({ ...queryFields, createIndex: u53, modifyIndex: u53 });

export type QuerySelection = format.ValueOf<typeof selection>;
export type QueryDefinition = format.RecordOf<typeof queryFields>;
export type QueryRow = format.ValueOf<typeof row>;

export const queryRowFormat: StoredRowFormat<QueryRow> = { section: 50, name: "prepared-queries", ...row };

/**
 * Type bytes 0xa8 to 0xaf belong to this domain. `index` is the `modifyIndex` of the row that the writer was authorized
 * for; 0: there is none.
 */
export const queryCommands = commandFormat({
  "query-set": [0xa8, { index: u53, query: record(queryFields) }],
  "query-delete": [0xa9, { index: u53, id: queryFields.id }],
});

export type QueryCommand = CommandOf<typeof queryCommands>;

/** `changed`: the row is not at the command's `index`. `name` and `id`: another query is found by that text. */
export type QueryRefusal = "changed" | "name" | "id" | "session" | "full";
export type QueryResult =
  | { readonly kind: "query-written" }
  | { readonly kind: "query-refused"; readonly reason: QueryRefusal };
