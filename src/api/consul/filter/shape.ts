/** The types of a row's fields. They decide which selectors a filter may use, and how values are compared. */
export type Shape =
  | { readonly kind: "text" | "number" | "truth" | "texts" }
  /** A user-defined map with arbitrary keys. */
  | { readonly kind: "map"; readonly of: Shape }
  | { readonly kind: "object"; readonly fields: Readonly<Record<string, Shape>> }
  /** A selector goes through the list to its elements. */
  | { readonly kind: "list"; readonly of: Shape };

export const text: Shape = { kind: "text" };
export const number: Shape = { kind: "number" };
export const truth: Shape = { kind: "truth" };
export const texts: Shape = { kind: "texts" };
export const textMap: Shape = { kind: "map", of: text };

export function map(of: Shape): Shape {
  return { kind: "map", of };
}

export function object(fields: Readonly<Record<string, Shape>>): Shape {
  return { kind: "object", fields };
}

export function list(of: Shape): Shape {
  return { kind: "list", of };
}
