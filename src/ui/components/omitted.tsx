import type { JSX } from "preact";
import type { ResourceKind } from "../page-resources.ts";
import { to } from "../router.ts";
import { mayView } from "../state/permissions.ts";
import { isLoginOpen, token } from "../state/token.ts";

const NOUNS: Readonly<Record<ResourceKind, string>> = {
  cluster: "the state of servers and machines",
  service: "services",
  kv: "keys",
  session: "sessions",
  acl: "changes of ACLs",
};

/** Names what a view omits for lack of permissions, so that an empty list is not taken for an all-clear. */
export function Omitted({ kinds }: { readonly kinds: readonly ResourceKind[] }): JSX.Element {
  const { hidden = [], partial = [] } = Object.groupBy(kinds, (kind) => (mayView([kind]) ? "partial" : "hidden"));
  const clauses = [
    ...(hidden.length > 0 ? [`may not read ${hidden.map((kind) => NOUNS[kind]).join(", nor ")}`] : []),
    ...(partial.length > 0 ? [`may read only some ${partial.map((kind) => NOUNS[kind]).join(" and ")}`] : []),
  ];
  const isAnonymous = token.value === "";
  return (
    <>
      <b>Partial view.</b> {isAnonymous ? "Without a token, you" : "Your token"} {clauses.join(", and ")}.{" "}
      {isAnonymous ? (
        <button type="button" class="text-button" onClick={() => (isLoginOpen.value = true)}>
          Enter a token
        </button>
      ) : (
        <a href={to("access")}>View your permissions</a>
      )}
    </>
  );
}
