import { unreachable } from "../../base/index.ts";
import { formatValue } from "./formats/printf.ts";
import { FUNCTIONS, methodOf } from "./functions.ts";
import { Scratch } from "./functions/scratch.ts";
import { callFunction, isStackOverflow, withLineNumber, type Context, type TemplateData } from "./signature.ts";
import {
  TemplateError,
  type Branch,
  type Command,
  type Node,
  type Operand,
  type Pipe,
  type Template,
} from "./syntax.ts";
import { Dict, fromKey, Int, int, IntRange, isTrue, Struct, typeOf } from "./values.ts";

/** How a list of nodes was exited early. */
type Left = "break" | "continue" | undefined;

/** A variable, linked to the one declared before it. */
interface Variable {
  readonly name: string;
  value: unknown;
  readonly before: Variable | undefined;
}

/** Renders a template with this data. @throws TemplateError */
export function evaluate(template: Template, data: TemplateData): string {
  return new Evaluation(template, data).run(template.nodes, undefined);
}

class Evaluation {
  #parts: string[] = [];
  #variables: Variable | undefined;
  readonly #template: Template;
  readonly #context: Context;

  constructor(template: Template, data: TemplateData) {
    this.#template = template;
    const execute = (name: string, dot: unknown): string => this.run(this.#named(name), dot);
    this.#context = { data, scratch: new Scratch(), execute };
  }

  /** Evaluates nodes with their own output and variables. */
  run(nodes: readonly Node[], dot: unknown): string {
    const [parts, variables] = [this.#parts, this.#variables];
    [this.#parts, this.#variables] = [[], { name: "$", value: dot, before: undefined }];
    try {
      this.#nodes(nodes, dot);
      return this.#parts.join("");
    } finally {
      [this.#parts, this.#variables] = [parts, variables];
    }
  }

  #named(name: string): readonly Node[] {
    const nodes = this.#template.named.get(name);
    if (nodes === undefined) throw new TypeError(`template "${name}" is not defined`);
    return nodes;
  }

  #nodes(nodes: readonly Node[], dot: unknown): Left {
    for (const node of nodes) {
      const left = this.#node(node, dot);
      if (left !== undefined) return left;
    }
    return undefined;
  }

  #node(node: Node, dot: unknown): Left {
    switch (node.kind) {
      case "text":
        this.#parts.push(node.text);
        return undefined;
      case "action": {
        const value = this.#pipe(node.pipe, dot);
        if (node.pipe.names.length === 0) this.#parts.push(formatValue(value));
        return undefined;
      }
      case "template":
        this.#parts.push(this.#called(node, dot));
        return undefined;
      case "break":
      case "continue":
        return node.kind;
      case "if":
      case "with":
      case "range":
        return this.#branch(node, dot);
      default:
        return unreachable(node);
    }
  }

  #called({ name, pipe, line }: Extract<Node, { kind: "template" }>, dot: unknown): string {
    const value = pipe === undefined ? undefined : this.#pipe(pipe, dot);
    return withLineNumber(line, () => {
      try {
        return this.run(this.#named(name), value);
      } catch (cause) {
        if (isStackOverflow(cause)) throw new TypeError(`the template "${name}" recurses too deeply`, { cause });
        throw cause;
      }
    });
  }

  /** Variables of a block end with it. */
  #branch(node: Branch, dot: unknown): Left {
    const outer = this.#variables;
    try {
      const value = this.#pipe(node.pipe, dot);
      if (node.kind === "range") return this.#range(node, value, dot);
      if (!isTrue(value)) return this.#nodes(node.otherwise, dot);
      return this.#nodes(node.nodes, node.kind === "with" ? value : dot);
    } finally {
      this.#variables = outer;
    }
  }

  #range({ pipe, nodes, otherwise }: Branch, value: unknown, dot: unknown): Left {
    const { names, isNew, line } = pipe;
    const outer = this.#variables;
    let isEmpty = true;
    for (const [place, item] of withLineNumber(line, () => itemsOf(value, names.length))) {
      isEmpty = false;
      const values = names.length === 2 ? [place, item] : [item];
      for (const [at, name] of names.entries()) this.#set(name, values[at], { isNew, line });
      const left = this.#nodes(nodes, item);
      this.#variables = outer;
      if (left === "break") break;
    }
    return isEmpty ? this.#nodes(otherwise, dot) : undefined;
  }

  #set(name: string, value: unknown, { isNew, line }: Pick<Pipe, "isNew" | "line">): void {
    if (isNew) this.#variables = { name, value, before: this.#variables };
    else this.#variable(name, line).value = value;
  }

  #variable(name: string, line: number): Variable {
    for (let known = this.#variables; known !== undefined; known = known.before) if (known.name === name) return known;
    throw new TemplateError(`undefined variable ${name}`, line);
  }

  #pipe(pipe: Pipe, dot: unknown): unknown {
    let piped: readonly unknown[] = [];
    for (const command of pipe.commands) piped = [this.#command(command, { dot, piped, line: pipe.line })];
    const [value] = piped;
    // The variables of a range get its items instead.
    const [name] = pipe.names;
    if (name !== undefined && pipe.names.length === 1) this.#set(name, value, pipe);
    return value;
  }

  #command({ first, more }: Command, place: Place): unknown {
    const { base, fields } = first;
    if (base.kind === "function" && fields.length === 0) return this.#call(base.name, more, place);
    const { line, piped } = place;
    let value = this.#base(base, place);
    // A template that was called without data may ask for fields.
    if (value === undefined) return undefined;
    for (const [at, name] of fields.entries()) {
      const method = methodOf(value, name);
      const given = at === fields.length - 1 ? [...more.map((one) => this.#operand(one, place)), ...piped] : [];
      if (method === undefined && given.length > 0) throw new TemplateError(`${name} takes no arguments`, line);
      value = withLineNumber(line, () =>
        method === undefined ? fieldOf(value, name) : callFunction(name, method, given, this.#context),
      );
    }
    return value;
  }

  #call(name: string, more: readonly Operand[], place: Place): unknown {
    const { line, piped } = place;
    if (name === "and" || name === "or") return this.#either(name === "or", more, place);
    const given = [...more.map((one) => this.#operand(one, place)), ...piped];
    const found = FUNCTIONS.get(name);
    if (found === undefined) throw new TemplateError(`function ${name} is not defined`, line);
    this.#context.data.onCall?.(line);
    return withLineNumber(line, () => callFunction(name, found, given, this.#context));
  }

  /** `and` and `or` return the first value that decides, and do not evaluate the rest. */
  #either(isOr: boolean, more: readonly Operand[], place: Place): unknown {
    if (more.length + place.piped.length === 0) throw new TemplateError("and, or: a value is missing", place.line);
    let value: unknown;
    for (const one of more) {
      value = this.#operand(one, place);
      if (isTrue(value) === isOr) return value;
    }
    return place.piped.length > 0 ? place.piped[0] : value;
  }

  #operand(operand: Operand, { dot, line }: Place): unknown {
    return this.#command({ first: operand, more: [] }, { dot, line, piped: [] });
  }

  #base(base: Operand["base"], { dot, line }: Place): unknown {
    switch (base.kind) {
      case "literal":
        return base.value;
      case "nil":
        return undefined;
      case "dot":
        return dot;
      case "variable":
        return this.#variable(base.name, line).value;
      case "pipe":
        return this.#pipe(base.pipe, dot);
      case "function":
        return this.#call(base.name, [], { dot, line, piped: [] });
      default:
        return unreachable(base);
    }
  }
}

interface Place {
  readonly dot: unknown;
  readonly line: number;
  /** The result of the previous command in the pipeline. */
  readonly piped: readonly unknown[];
}

/** @throws TypeError */
export function fieldOf(value: unknown, name: string): unknown {
  if (value === undefined) throw new TypeError(`cannot read the field ${name} of nil`);
  if (value instanceof Dict) return value.get(name);
  if (value instanceof Struct) return value.get(name);
  throw new TypeError(`there is no field ${name}: ${typeOf(value)} has none`);
}

/** The items of a range, with their indexes or keys. @throws TypeError */
export function itemsOf(value: unknown, names: number): Iterable<readonly [unknown, unknown]> {
  if (value === undefined) return [];
  if (Array.isArray(value)) return placed(value);
  if (value instanceof Dict) return value.sorted().map(([key, item]) => [fromKey(key), item]);
  if (value instanceof IntRange) return placed(value);
  if (value instanceof Int && names < 2) return placed(new IntRange(0n, value.value, value.type));
  throw new TypeError(`range expected a list or a map, got ${typeOf(value)}`);
}

function* placed(items: Iterable<unknown>): Generator<readonly [unknown, unknown]> {
  let place = 0;
  for (const item of items) {
    yield [int(place), item];
    place += 1;
  }
}
