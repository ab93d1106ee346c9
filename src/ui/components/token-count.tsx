import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { Token } from "../api/acl.ts";
import type { Role } from "../api/roles.ts";
import { to } from "../router.ts";
import { useRoles, useTokens } from "../state/access.ts";
import { policiesOf } from "../text/grants.ts";

export type TokenLink = "method" | "role" | "policy";

const NAMES: Readonly<Record<TokenLink, (token: Token, roles: readonly Role[]) => readonly string[]>> = {
  method: ({ auth_method: method }) => (method === null ? [] : [method]),
  role: ({ roles }) => roles,
  policy: policiesOf,
};

/** The number of tokens of each auth method, role or policy. Undefined while they load. */
export function useTokenCounts(link: TokenLink): (name: string) => number | undefined {
  const { data: tokens } = useTokens();
  const { data: roles, error } = useRoles();
  const groups = useMemo(
    () => Map.groupBy(tokens?.flatMap((token) => NAMES[link](token, roles ?? [])) ?? [], (name) => name),
    [tokens, roles, link],
  );
  return (name) =>
    tokens === undefined || (roles ?? error) === undefined ? undefined : (groups.get(name)?.length ?? 0);
}

export interface TokenCountOptions {
  readonly link: TokenLink;
  readonly name: string;
  readonly count: number | undefined;
}

/** A number of tokens, which links to their list. */
export function TokenCount({ link, name, count }: TokenCountOptions): JSX.Element {
  if (count === undefined || count === 0) return <>{count}</>;
  return (
    <a class="link" href={to("access", { q: `${link}:${name}` })}>
      {count}
    </a>
  );
}
