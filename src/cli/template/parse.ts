import { lex, type Action, type Token } from "./lex.ts";
import { literalOf } from "./literal.ts";
import { TemplateError, type Command, type Node, type Operand, type Pipe, type Template } from "./syntax.ts";
import { TokenCursor } from "./token-cursor.ts";

/** Why a template may not call this function; undefined: it may. */
export type FunctionCheck = (name: string) => string | undefined;

/** Parses a template in the language of consul-template, which is that of Go. @throws TemplateError */
export function parseTemplate(text: string, checkFunction: FunctionCheck): Template {
  const parser = new Parser(lex(text), checkFunction);
  const { nodes, end } = parser.list({ isTop: true, isInRange: false });
  if (end !== undefined) throw new TemplateError(`unexpected {{ ${wordOf(end)} }}`, end.line);
  return { nodes, named: parser.named };
}

interface Place {
  /** A template can be defined only at the top level. */
  readonly isTop: boolean;
  readonly isInRange: boolean;
}

/** Keywords that end a list of nodes, or begin its else branch. */
const ENDS: ReadonlySet<string | undefined> = new Set(["end", "else"]);

function wordOf({ words }: Action): string {
  return words[0]?.kind === "name" ? words[0].text : "";
}

class Parser {
  readonly named = new Map<string, readonly Node[]>();
  readonly #parts: readonly (string | Action)[];
  readonly #checkFunction: FunctionCheck;
  #at = 0;
  /** Names of the variables that may be used here. */
  #variables: string[] = ["$"];

  constructor(parts: readonly (string | Action)[], checkFunction: FunctionCheck) {
    [this.#parts, this.#checkFunction] = [parts, checkFunction];
  }

  /** Nodes up to an action that ends them. */
  list(place: Place): { readonly nodes: readonly Node[]; readonly end: Action | undefined } {
    const nodes: Node[] = [];
    for (let part = this.#parts[this.#at]; part !== undefined; part = this.#parts[this.#at]) {
      this.#at += 1;
      if (typeof part === "string") nodes.push({ kind: "text", text: part });
      else if (ENDS.has(wordOf(part))) return { nodes, end: part };
      else nodes.push(...this.#action(part, place));
    }
    return { nodes, end: undefined };
  }

  #action(action: Action, place: Place): readonly Node[] {
    const { line } = action;
    const kind = wordOf(action);
    const words = new TokenCursor(action, kind === "" ? 0 : 1);
    switch (kind) {
      case "if":
      case "with":
      case "range":
        return [this.#branch(kind, words, place)];
      case "define":
        if (!place.isTop) throw new TemplateError("{{ define }} is allowed only at the top level", line);
        this.#define(words.name(), words);
        return [];
      case "block": {
        const name = words.name();
        const pipe = this.#pipe(words);
        this.#define(name, words);
        return [{ kind: "template", name, pipe, line }];
      }
      case "template": {
        const name = words.name();
        return [{ kind, name, pipe: words.isOver ? undefined : this.#whole(words), line }];
      }
      case "break":
      case "continue":
        if (!place.isInRange) throw new TemplateError(`{{ ${kind} }} is allowed only inside {{ range }}`, line);
        words.end();
        return [{ kind }];
      default:
        return [{ kind: "action", pipe: this.#whole(new TokenCursor(action, 0)) }];
    }
  }

  /** Up to its `{{ end }}`. It sees no variables from outside. */
  #define(name: string, words: TokenCursor): void {
    words.end();
    const outer = this.#variables;
    this.#variables = ["$"];
    const { nodes, end } = this.list({ isTop: false, isInRange: false });
    this.#variables = outer;
    if (end === undefined || wordOf(end) !== "end")
      throw new TemplateError(`the template "${name}" has no {{ end }}`, words.line);
    const known = this.named.get(name);
    if (known === undefined || isEmpty(known)) this.named.set(name, nodes);
    else if (!isEmpty(nodes)) throw new TemplateError(`template "${name}" is defined twice`, words.line);
  }

  #branch(kind: "if" | "with" | "range", words: TokenCursor, place: Place): Node {
    const outer = this.#variables.length;
    const pipe = this.#whole(words, kind === "range" ? 2 : 1);
    const inner = { isTop: false, isInRange: place.isInRange || kind === "range" };
    const first = this.list(inner);
    if (first.end === undefined) throw new TemplateError(`{{ ${kind} }} has no {{ end }}`, words.line);
    const otherwise = this.#otherwise(first.end, kind, { isTop: false, isInRange: place.isInRange });
    this.#variables.length = outer;
    return { kind, pipe, nodes: first.nodes, otherwise };
  }

  #otherwise(end: Action, kind: "if" | "with" | "range", place: Place): readonly Node[] {
    const words = new TokenCursor(end, 1);
    if (wordOf(end) === "end") {
      words.end();
      return [];
    }
    // {{ else if … }} is an {{ if }} in the else branch. Both end with the same {{ end }}.
    if (kind !== "range" && words.next?.text === kind) return [this.#branch(kind, new TokenCursor(end, 2), place)];
    words.end();
    const { nodes, end: last } = this.list(place);
    if (last === undefined || wordOf(last) !== "end") throw new TemplateError("{{ else }} has no {{ end }}", end.line);
    new TokenCursor(last, 1).end();
    return nodes;
  }

  #whole(words: TokenCursor, names = 1): Pipe {
    const pipe = this.#pipe(words, names);
    words.end();
    return pipe;
  }

  #pipe(words: TokenCursor, namesMax = 0): Pipe {
    const { line } = words;
    const { names, isNew } = this.#names(words, namesMax);
    const commands: Command[] = [];
    do commands.push(this.#command(words, commands.length > 0));
    while (words.take("|"));
    if (isNew) this.#variables.push(...names);
    return { line, names, isNew, commands };
  }

  /** `$name :=`, and for a range `$place, $item :=`. */
  #names(words: TokenCursor, namesMax: number): { readonly names: readonly string[]; readonly isNew: boolean } {
    const sign = [1, 3].find((at) => [":=", "="].includes(words.ahead(at)));
    const names = sign === undefined ? [] : [words.ahead(0), ...(sign === 3 ? [words.ahead(2)] : [])];
    if (sign === undefined || names.some((name) => !name.startsWith("$")) || (sign === 3 && words.ahead(1) !== ","))
      return { names: [], isNew: false };
    if (names.length > namesMax)
      throw new TemplateError(`${namesMax === 0 ? "no variable" : "one variable"} can be set here`, words.line);
    const isNew = words.ahead(sign) === ":=";
    if (!isNew) for (const name of names) this.#checkVariable(name, words.line);
    words.skip(sign + 1);
    return { names, isNew };
  }

  #command(words: TokenCursor, isPiped: boolean): Command {
    const { line } = words;
    const operands: Operand[] = [];
    while (!words.isOver && !["|", ")"].includes(words.next?.text ?? "")) operands.push(this.#operand(words));
    const [first, ...more] = operands;
    if (first === undefined) throw new TemplateError("a value is missing", line);
    const { kind } = first.base;
    const isCall = kind === "function" || first.fields.length > 0;
    if (!isCall && (more.length > 0 || isPiped)) throw new TemplateError("only a function takes arguments", line);
    if (kind === "nil") throw new TemplateError("nil is not a command", line);
    return { first, more };
  }

  #operand(words: TokenCursor): Operand {
    const word = words.shift();
    const { line, kind, text } = word;
    const fields = kind === "field" ? [text.slice(1)] : [];
    const base = this.#base(word, words);
    const canLead = base.kind !== "literal" && base.kind !== "nil" && text !== ".";
    while (words.next?.kind === "field" && words.next.isAttached) {
      if (!canLead) throw new TemplateError(`"${text}" has no fields`, line);
      fields.push(words.shift().text.slice(1));
    }
    return { base, fields };
  }

  #base({ kind, text, line }: Token, words: TokenCursor): Operand["base"] {
    if (kind === "field" || text === ".") return { kind: "dot" };
    if (kind === "variable") {
      this.#checkVariable(text, line);
      return { kind, name: text };
    }
    if (text === "(") {
      const pipe = this.#pipe(words);
      if (!words.take(")")) throw new TemplateError("unclosed parenthesis", line);
      return { kind: "pipe", pipe };
    }
    if (kind === "sign") throw new TemplateError(`unexpected "${text}"`, line);
    if (kind !== "name") return { kind: "literal", value: literalOf(kind, text, line) };
    if (text === "nil") return { kind: "nil" };
    if (text === "true" || text === "false") return { kind: "literal", value: text === "true" };
    const error = this.#checkFunction(text);
    if (error !== undefined) throw new TemplateError(error, line);
    return { kind: "function", name: text };
  }

  #checkVariable(name: string, line: number): void {
    if (!this.#variables.includes(name)) throw new TemplateError(`undefined variable ${name}`, line);
  }
}

function isEmpty(nodes: readonly Node[]): boolean {
  return nodes.every((node) => node.kind === "text" && node.text.trim() === "");
}
