import type { JSX } from "preact";
import { readFolders } from "../api/keys.ts";
import { to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { width } from "./virtual-list.ts";

export interface TreeOptions {
  /** The expanded prefix. Its ancestors and children are shown. */
  readonly open: string;
  /** The current key or prefix. */
  readonly here: string;
}

/** The tree of prefixes with their key counts, and the siblings of the current key. */
export function Tree(options: TreeOptions): JSX.Element {
  const isWide = width.value !== "narrow";
  return (
    <nav class="tree" aria-label="Prefixes">
      <details open={isWide} key={String(isWide)}>
        <summary>Prefixes</summary>
        <Level prefix="" {...options} />
      </details>
    </nav>
  );
}

/** Scrolls the link to the middle of a tree that is taller than the window. */
function reveal(link: HTMLElement | null): void {
  const tree = link?.closest<HTMLElement>(".tree");
  if (link === null || tree === null || tree === undefined) return;
  const end = link.offsetTop + link.offsetHeight;
  if (link.offsetTop >= tree.scrollTop && end <= tree.scrollTop + tree.clientHeight) return;
  tree.scrollTop = link.offsetTop - tree.clientHeight / 2;
}

/** Attributes of the link to the current key or prefix. */
const CURRENT = { "aria-current": "true", ref: reveal } as const;

function Level({ prefix, open, here }: TreeOptions & { readonly prefix: string }): JSX.Element | null {
  const { data } = useLive({
    name: `folders ${prefix}`,
    kind: "kv",
    load: async (signal) => readFolders(prefix, signal),
  });
  if (data === undefined) return null;
  const names = prefix === open && here !== open ? data.names : [];
  // The server lists only the first names.
  const omitted = data.folders.reduce((rest, { keys }) => rest - keys, data.keys - names.length);
  return (
    <ul>
      {data.folders.map(({ prefix: at, keys }) => (
        <li key={at}>
          <a href={to("kv", { prefix: at })} {...(at === here ? CURRENT : {})}>
            <span>{at.slice(prefix.length)}</span>
            <span class="muted">
              <GroupedNumber of={keys} />
            </span>
          </a>
          {open.startsWith(at) && <Level prefix={at} open={open} here={here} />}
        </li>
      ))}
      {names.map((name) => (
        <li key={name}>
          <a href={to("key", { name })} {...(name === here ? CURRENT : {})}>
            <span>{name.slice(prefix.length)}</span>
          </a>
        </li>
      ))}
      {names.length > 0 && omitted > 0 && (
        <li>
          <a class="muted" href={to("kv", { prefix })}>
            {omitted} more…
          </a>
        </li>
      )}
    </ul>
  );
}

/** A key or prefix, with a link for each ancestor. */
export function Breadcrumbs({ name }: { readonly name: string }): JSX.Element {
  const parts = name.split("/");
  const isPrefix = parts.at(-1) === "";
  const last = isPrefix ? parts.length - 2 : parts.length - 1;
  return (
    <>
      {parts.slice(0, last).map((part, position) => (
        <span key={position}>
          <a href={to("kv", { prefix: `${parts.slice(0, position + 1).join("/")}/` })}>{part}</a>
          <i>/</i>
          <wbr />
        </span>
      ))}
      {parts[last]}
      {isPrefix && <i>/</i>}
    </>
  );
}
