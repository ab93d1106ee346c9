import type { TokenScope } from "../../acl/index.ts";
import type { Caller } from "../../app/index.ts";
import { compareBytes, isSameBytes, prefixBytes } from "../../base/index.ts";
import type { AclNeed } from "../../fsm/index.ts";
import { parameter } from "../http/index.ts";

export const READABLE = parameter(
  "readable",
  "boolean",
  "filters the result by the token's permissions, instead of denying a token that cannot read everything",
);

type Resource = "kv" | "service";

/** Denies a client that can read nothing under this prefix. @throws ApiError (or rejects with one) */
export async function requireAnyReadable(
  caller: Caller,
  resource: Resource,
  { prefix, needs }: { readonly prefix: string; readonly needs: readonly AclNeed[] },
): Promise<void> {
  if (!new ReadableNames(caller.reach(resource), resource).overlaps(prefix)) await caller.demand(needs);
}

/** The keys or service names that a client is allowed to read. */
export class ReadableNames {
  readonly #may: TokenScope["may"];
  readonly #resource: Resource;
  readonly #texts: readonly string[];
  /** Caches, for prefixes that end in a slash, whether all names under them are readable. */
  readonly #isReadablePrefix = new Map<string, boolean>();
  /** Every readable name starts with exactly one of these prefixes. In byte order. */
  readonly beginnings: readonly Uint8Array[];

  constructor({ beginnings, may }: Pick<TokenScope, "beginnings" | "may">, resource: Resource) {
    this.#may = may;
    this.#resource = resource;
    this.#texts = beginnings;
    const widest: Uint8Array[] = [];
    for (const one of beginnings.map(prefixBytes).toSorted(compareBytes)) {
      const last = widest.at(-1);
      if (last === undefined || !isSameBytes(one.subarray(0, last.length), last)) widest.push(one);
    }
    this.beginnings = widest;
  }

  /** Whether any name under this prefix could be readable. */
  overlaps(prefix: string): boolean {
    return this.#texts.some((one) => one.startsWith(prefix) || prefix.startsWith(one));
  }

  allowsAll(prefix: string): boolean {
    return this.#isReadable({ prefix });
  }

  allows(name: string): boolean {
    const parent = name.slice(0, name.lastIndexOf("/") + 1);
    const isAllReadable = this.#isReadablePrefix.get(parent) ?? this.allowsAll(parent);
    this.#isReadablePrefix.set(parent, isAllReadable);
    return isAllReadable || this.#isReadable({ exact: name });
  }

  #isReadable(scope: { readonly exact: string } | { readonly prefix: string }): boolean {
    const resource = this.#resource;
    const isListed = resource !== "kv" || this.#may({ resource, capability: "list", scope });
    return isListed && this.#may({ resource, capability: "read", scope });
  }
}
