import type { JSX } from "preact";
import { readFolders } from "../api/keys.ts";
import { to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { width } from "./virtual-list.ts";

export interface TreeOptions {
  /** The open folder. Its parents and its content are shown. */
  readonly open: string;
  /** The key or folder that the reader looks at. */
  readonly here: string;
}

/** Folders with their number of keys, and the keys beside the one that is open. */
export function Tree(options: TreeOptions): JSX.Element {
  const isWide = width.value !== "narrow";
  return (
    <nav class="tree" aria-label="Folders">
      <details open={isWide} key={String(isWide)}>
        <summary>Folders</summary>
        <Level prefix="" {...options} />
      </details>
    </nav>
  );
}

/** Brings the link into the middle of a tree that is longer than the window. */
function reveal(link: HTMLElement | null): void {
  const tree = link?.closest<HTMLElement>(".tree");
  if (link === null || tree === null || tree === undefined) return;
  const end = link.offsetTop + link.offsetHeight;
  if (link.offsetTop >= tree.scrollTop && end <= tree.scrollTop + tree.clientHeight) return;
  tree.scrollTop = link.offsetTop - tree.clientHeight / 2;
}

/** What the link to the place needs where the reader is. */
const HERE = { "aria-current": "true", ref: reveal } as const;

function Level({ prefix, open, here }: TreeOptions & { readonly prefix: string }): JSX.Element | null {
  const { data } = useLive({
    name: `folders ${prefix}`,
    kind: "kv",
    load: async (signal) => readFolders(prefix, signal),
  });
  if (data === undefined) return null;
  const names = prefix === open && here !== open ? data.names : [];
  return (
    <ul>
      {data.folders.map(({ prefix: at, keys }) => (
        <li key={at}>
          <a href={to("kv", { prefix: at })} {...(at === here ? HERE : {})}>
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
          <a href={to("key", { name })} {...(name === here ? HERE : {})}>
            <span>{name.slice(prefix.length)}</span>
          </a>
        </li>
      ))}
    </ul>
  );
}

/** Each folder on the way to a key as a link. */
export function Breadcrumbs({ name }: { readonly name: string }): JSX.Element {
  const parts = name.split("/");
  const isFolder = parts.at(-1) === "";
  const last = isFolder ? parts.length - 2 : parts.length - 1;
  return (
    <>
      {parts.slice(0, last).map((part, place) => (
        <span key={place}>
          <a href={to("kv", { prefix: `${parts.slice(0, place + 1).join("/")}/` })}>{part}</a>
          <i>/</i>
          <wbr />
        </span>
      ))}
      {parts[last]}
      {isFolder && <i>/</i>}
    </>
  );
}
