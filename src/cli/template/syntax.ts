/** A part of a template. */
export type Node =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "action"; readonly pipe: Pipe }
  | Branch
  | { readonly kind: "template"; readonly name: string; readonly pipe: Pipe | undefined; readonly line: number }
  | { readonly kind: "break" | "continue" };

export interface Branch {
  readonly kind: "if" | "with" | "range";
  readonly pipe: Pipe;
  readonly nodes: readonly Node[];
  readonly otherwise: readonly Node[];
}

/** A pipeline: each command gets the previous one's result as its last argument. */
export interface Pipe {
  readonly line: number;
  /** The variables that receive the result; for a range, the index and the item. */
  readonly names: readonly string[];
  /** `:=` declares the variables, and `=` assigns existing ones. */
  readonly isNew: boolean;
  readonly commands: readonly Command[];
}

export interface Command {
  readonly first: Operand;
  readonly more: readonly Operand[];
}

/** A value and a chain of fields: `$server.Meta.zone`. */
export interface Operand {
  readonly base:
    | { readonly kind: "literal"; readonly value: unknown }
    | { readonly kind: "nil" | "dot" }
    | { readonly kind: "variable"; readonly name: string }
    | { readonly kind: "function"; readonly name: string }
    | { readonly kind: "pipe"; readonly pipe: Pipe };
  readonly fields: readonly string[];
}

/** A template, and those that it defines by name. */
export interface Template {
  readonly nodes: readonly Node[];
  readonly named: ReadonlyMap<string, readonly Node[]>;
}

export class TemplateError extends Error {
  override readonly name = "TemplateError";
  readonly line: number;

  constructor(message: string, line: number) {
    super(`line ${line}: ${message}`);
    this.line = line;
  }
}
