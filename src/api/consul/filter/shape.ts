/** The types of a row's fields. They decide which selectors a filter may use, and how values are compared. */
export type Shape =
  | { readonly kind: "string" | "number" | "boolean" | "strings" }
  /** A user-defined map with arbitrary keys. */
  | { readonly kind: "map"; readonly of: Shape }
  | { readonly kind: "object"; readonly fields: Readonly<Record<string, Shape>> }
  /** A selector goes through the list to its elements. */
  | { readonly kind: "list"; readonly of: Shape };

export const string: Shape = { kind: "string" };
export const number: Shape = { kind: "number" };
export const boolean: Shape = { kind: "boolean" };
export const strings: Shape = { kind: "strings" };
export const stringMap: Shape = { kind: "map", of: string };

export function map(of: Shape): Shape {
  return { kind: "map", of };
}

export function object(fields: Readonly<Record<string, Shape>>): Shape {
  return { kind: "object", fields };
}

export function list(of: Shape): Shape {
  return { kind: "list", of };
}
