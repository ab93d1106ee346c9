import { sizeOf, type Field } from "./field.ts";

export interface RequestHead {
  readonly method: string;
  /** With the query. */
  readonly path: string;
  /** As the client sent it: it may be invalid. */
  readonly authority: string | undefined;
  readonly contentLength: number | undefined;
  /** Including the pseudo-header fields, whose names begin with a colon. */
  readonly fields: readonly Field[];
  /** The size of the fields. */
  readonly bytes: number;
}

/** Undefined: the request is malformed (RFC 9113, 8.1.1), or is a CONNECT. */
export function toRequestHead(fields: readonly Field[]): RequestHead | undefined {
  let pseudoCount = 0;
  let bytes = 0;
  for (let at = 0; at < fields.length; at += 1) {
    const field = fields[at];
    if (field?.isValid !== true) return undefined;
    bytes += sizeOf(field);
    if (!isPseudo(field)) continue;
    if (at > pseudoCount) return undefined;
    pseudoCount += 1;
  }
  const method = valueOf(fields, ":method") ?? "";
  const path = valueOf(fields, ":path") ?? "";
  const authority = valueOf(fields, ":authority");
  if (method === "" || path === "" || valueOf(fields, ":scheme") === undefined) return undefined;
  // One of them is repeated.
  if (pseudoCount !== (authority === undefined ? 3 : 4)) return undefined;
  const length = valueOf(fields, "content-length");
  if (length !== undefined && !/^\d{1,15}$/.test(length)) return undefined;
  return { method, path, authority, contentLength: length === undefined ? undefined : Number(length), fields, bytes };
}

export function areValidTrailers(fields: readonly Field[]): boolean {
  return fields.every((field) => field.isValid && !isPseudo(field));
}

/** Of the first field with this name. */
export function valueOf(fields: readonly Field[], name: string): string | undefined {
  // Decoded names are not interned, so to compare them is a call into the runtime.
  for (const field of fields) if (field.name.length === name.length && field.name === name) return field.value;
  return undefined;
}

function isPseudo({ name }: Field): boolean {
  return name.charCodeAt(0) === 0x3a;
}
