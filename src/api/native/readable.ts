import type { Reach } from "../../acl/index.ts";
import type { Caller } from "../../app/index.ts";
import { compareBytes, fromUtf8, utf8 } from "../../base/index.ts";
import type { AclNeed } from "../../fsm/index.ts";
import { parameter } from "../http/index.ts";

export const READABLE = parameter(
  "readable",
  "boolean",
  "what the token may read, instead of a refusal where it may not read everything",
);

type Resource = "kv" | "service";

/** Refuses a client that may read nothing with this prefix. @throws ApiError (or rejects with one) */
export async function demandSome(
  caller: Caller,
  resource: Resource,
  { prefix, needs }: { readonly prefix: string; readonly needs: readonly AclNeed[] },
): Promise<void> {
  if (!new ReadableNames(caller.reach(resource), resource).isOpen(prefix)) await caller.demand(needs);
}

/** The names of a kind that may be read. */
export class ReadableNames {
  readonly #may: Reach["may"];
  readonly #resource: Resource;
  /** Whether all names in a folder may be read. */
  readonly #folders = new Map<string, boolean>();
  /** Each name that may be read begins with one of these, and with no other. In byte order. */
  readonly beginnings: readonly Uint8Array[];

  constructor({ beginnings, may }: Pick<Reach, "beginnings" | "may">, resource: Resource) {
    this.#may = may;
    this.#resource = resource;
    const all = [...new Set(beginnings)].toSorted((a, b) => a.length - b.length);
    const widest = all.filter((one, place) => !all.slice(0, place).some((other) => one.startsWith(other)));
    this.beginnings = widest.map(utf8).toSorted(compareBytes);
  }

  /** Whether a name with this prefix may be there to be read. */
  isOpen(prefix: string): boolean {
    return this.beginnings.map(fromUtf8).some((one) => one.startsWith(prefix) || prefix.startsWith(one));
  }

  allowsAll(prefix: string): boolean {
    return this.#isOpenIn({ prefix });
  }

  allows(name: string): boolean {
    const folder = name.slice(0, name.lastIndexOf("/") + 1);
    const isWhole = this.#folders.get(folder) ?? this.allowsAll(folder);
    this.#folders.set(folder, isWhole);
    return isWhole || this.#isOpenIn({ exact: name });
  }

  #isOpenIn(scope: { readonly exact: string } | { readonly prefix: string }): boolean {
    const resource = this.#resource;
    const isListed = resource !== "kv" || this.#may({ resource, capability: "list", scope });
    return isListed && this.#may({ resource, capability: "read", scope });
  }
}
