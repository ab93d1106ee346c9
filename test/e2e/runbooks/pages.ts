import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";

const TOP = join(import.meta.dir, "..", "..", "..");
/** A fenced block of a page. The tags behind its language describe it: `run=NAME`, `not-run="REASON"` and more. */
export interface Block {
  /** The place in the form that messages use. */
  readonly place: string;
  readonly language: string;
  readonly tags: ReadonlyMap<string, string>;
  readonly text: string;
  /** The block is in an HTML comment, so only the runner sees it. */
  readonly isHidden?: boolean;
}

const TAG = /([\w-]+)(?:=(?:"([^"]*)"|(\S+)))?/g;

/** Other pages continue with their clusters. */
const FIRST_PAGES = ["production.md", "teams.md", "discovery.md", "reference/continuous-backup.md"];
/** Replaces a server that other pages address. */
const LAST_PAGE = "first-month.md";

/** These pages continue with the cluster of another page, and so follow it. */
const FOLLOWS: Record<string, string> = {
  "etcd-compatibility.md": "etcd.md",
  // Its last section moves the cluster to other hosts.
  "recovery.md": "rolling-upgrades.md",
};

/** The pages of the guide and of the reference, as paths below docs/, in the order of their names. */
export function manualPages(): readonly string[] {
  return ["", "reference"]
    .flatMap((directory) => readdirSync(join(TOP, "docs", directory)).map((name) => join(directory, name)))
    .filter((path) => path.endsWith(".md"))
    .toSorted((a, b) => (placeOf(basename(a)) < placeOf(basename(b)) ? -1 : 1));
}

function placeOf(name: string): string {
  return (FOLLOWS[name] ?? "") + name;
}

/** All fenced blocks of the README, the guide and the reference, in order. */
export function readPages(): readonly Block[] {
  const docs = manualPages().filter((name) => name !== LAST_PAGE);
  const pages = ["README.md", ...[...new Set([...FIRST_PAGES, ...docs, LAST_PAGE])].map((name) => `docs/${name}`)];
  return pages.flatMap((page) => blocksOf(page, readFileSync(join(TOP, page), "utf8")));
}

export function blocksOf(page: string, text: string): readonly Block[] {
  const blocks: Block[] = [];
  let open:
    | { readonly head: string; readonly indent: number; readonly line: number; readonly lines: string[] }
    | undefined;
  let isHidden = false;
  for (const [at, line] of text.split("\n").entries()) {
    if (open === undefined && /^ *(?:<!--|-->)/.test(line)) isHidden = !line.includes("-->");
    const fence = /^( *)```(.*)$/.exec(line);
    if (fence === null) open?.lines.push(line.slice(open.indent));
    else if (open === undefined)
      open = { head: fence[2] ?? "", indent: fence[1]?.length ?? 0, line: at + 1, lines: [] };
    else {
      const [, language = "", rest = ""] = /^(\S*) *(.*)$/.exec(open.head) ?? [];
      const tags = new Map(
        [...rest.matchAll(TAG)].map(([, name = "", quoted, plain]) => [name, quoted ?? plain ?? ""]),
      );
      blocks.push({ place: `${page}:${open.line}`, language, tags, text: open.lines.join("\n"), isHidden });
      open = undefined;
    }
  }
  return blocks;
}

/** Commands that are on no page, for the machines with these addresses. */
export function step(text: string, on = ""): Block {
  return { place: text, language: "sh", tags: new Map([["on", on]]), text };
}

/** Commands outside of a fenced block, where no test can see them. */
export function strayCommands(page: string, text: string): readonly string[] {
  let isInside = false;
  return text.split("\n").flatMap((line, at) => {
    if (/^ *```/.test(line)) isInside = !isInside;
    return !isInside && /^ {4,}(?:konsul|scripts\/|curl|kubectl|systemctl|helm) /.test(line)
      ? [`${page}:${at + 1}`]
      : [];
  });
}

/** The mistake in a block's tags; undefined: there is none. */
export function untagged({ place, language, tags }: Block): string | undefined {
  if (language === "") return `${place}: say the language of this block`;
  if (!["sh", "bash", "shell", "console"].includes(language)) return undefined;
  if (language !== "sh") return `${place}: commands are "sh" here, not "${language}"`;
  if (tags.has("run") || (tags.get("not-run") ?? "") !== "") return undefined;
  return `${place}: say which runbook these commands belong to (run=NAME), or why no test can run them (not-run="REASON")`;
}

/**
 * Steps run on loopback addresses, where an agent may run without protection. A block that starts an agent on another
 * address must therefore name the protection of its API. Undefined: it does.
 */
export function unguarded({ place, language, tags, text }: Block): string | undefined {
  if (language !== "sh" || !tags.has("run")) return undefined;
  const commands = text.replaceAll("\\\n", " ").split("\n");
  const isWrong = commands.some(
    (line) => /konsul agent .*--host (?!127\.)/.test(line) && !/--config |--acl-enabled/.test(line),
  );
  return isWrong ? `${place}: this agent would refuse to start there: its API has no access control` : undefined;
}

/** Why an output block may not be whole, though it has to be. Undefined: it is, or it is an excerpt in the reference. */
export function abridged({ place, language, tags, text }: Block): string | undefined {
  if (language !== "text") return undefined;
  const isReference = place.startsWith("docs/reference/");
  if (isReference && (tags.has("excerpt") || !tags.has("run"))) return undefined;
  if (!tags.has("excerpt") && !text.includes("…")) return undefined;
  return `${place}: show the whole output${isReference ? ", or add the tag excerpt" : ""}`;
}

/** The text of the block with the tag `tested=NAME`, for a page that a test of its own runs. */
export function testedBlock(page: string, name: string): string {
  const blocks = blocksOf(page, readFileSync(join(TOP, "docs", page), "utf8"));
  const block = blocks.find(({ tags }) => tags.get("tested") === name);
  if (block === undefined) throw new Error(`docs/${page} has no block with tested=${name}`);
  return block.text;
}
