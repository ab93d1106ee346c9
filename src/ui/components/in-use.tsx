import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import { nameOf } from "../api/acl.ts";
import { to } from "../router.ts";
import { useBindingRules, useRoles, useTokens } from "../state/access.ts";
import { displayName, isBoundBy, mayBeBoundBy, type Bindable } from "../text/grants.ts";

const LINKS_MAX = 10;

interface Link {
  readonly text: string;
  readonly href: string;
}

interface UnlessInUseOptions {
  readonly of: Bindable;
  readonly onClose: () => void;
  /** The confirmation. */
  readonly children: JSX.Element;
}

/** Lists what makes the API refuse to delete a policy or role. Shows the confirmation once nothing does. */
export function UnlessInUse({ of, onClose, children }: UnlessInUseOptions): JSX.Element {
  const { type, name } = of;
  const tokens = useTokens();
  const roles = useRoles();
  const rules = useBindingRules();
  const [wasInUse, setWasInUse] = useState(false);
  // After an error the API still decides.
  if ([tokens, roles, rules].some(({ data, error }) => (data ?? error) === undefined))
    return <Notice onClose={onClose}>Checking…</Notice>;
  // A deleted role is removed from its tokens.
  const holders = <Row extends { readonly policies: readonly string[] }>(rows: readonly Row[] = []): readonly Row[] =>
    type === "policy" ? rows.filter(({ policies }) => policies.includes(name)) : [];
  const groups: Readonly<Record<string, readonly Link[]>> = {
    token: holders(tokens.data).map((token) => ({ text: nameOf(token), href: to("access", { q: token.accessor_id }) })),
    role: holders(roles.data).map((role) => ({ text: displayName(role.name), href: to("access", { view: "roles" }) })),
    "binding rule": (rules.data ?? [])
      .filter((rule) => isBoundBy(of, rule))
      .map(({ auth_method: method }) => ({ text: `of ${method}`, href: to("access", { view: "methods", method }) })),
  };
  const users = Object.entries(groups).filter(([, links]) => links.length > 0);
  if (users.length === 0 && !wasInUse) return children;
  if (users.length === 0) {
    // Delete must not take the focus from Close by itself.
    return (
      <Notice onClose={onClose}>
        The {type} <b>{displayName(name)}</b> is no longer in use.{" "}
        <button type="button" class="text-button" onClick={() => setWasInUse(false)}>
          Delete it…
        </button>
      </Notice>
    );
  }
  if (!wasInUse) setWasInUse(true);
  return (
    <Notice onClose={onClose}>
      The {type} <b>{displayName(name)}</b> is in use. To delete it, first remove it from:
      {users.map(([kind, links]) => (
        <span class="block" key={kind}>
          {plural(links.length, kind)}:{" "}
          <Links of={links} all={kind === "token" ? to("access", { q: `policy:${name}` }) : undefined} />
        </span>
      ))}
    </Notice>
  );
}

function Links({ of, all }: { readonly of: readonly Link[]; readonly all: string | undefined }): JSX.Element {
  const isCut = all !== undefined && of.length > LINKS_MAX;
  const shown = isCut ? [...of.slice(0, LINKS_MAX), { text: `${of.length - LINKS_MAX} more`, href: all }] : of;
  return (
    <>
      {shown.map(({ text, href }, position) => (
        <span key={position}>
          {position > 0 && ", "}
          <a class="link" href={href}>
            {text}
          </a>
        </span>
      ))}
    </>
  );
}

/** Warns of binding rules whose names have variables. The API does not refuse a deletion for them. */
export function PossibleBindings({ of }: { readonly of: Bindable }): JSX.Element {
  const { data: rules = [] } = useBindingRules();
  return (
    <>
      {rules
        .filter((rule) => mayBeBoundBy(of, rule))
        .map(({ id, auth_method: method, bind_name: pattern }) => (
          <span class="block" key={id}>
            Logins through {method} may get it as <code>{pattern}</code>. They would lack its rules, also its denials.
          </span>
        ))}
    </>
  );
}

function Notice(options: { readonly children: ComponentChildren; readonly onClose: () => void }): JSX.Element {
  const { children, onClose } = options;
  const button = useRef<HTMLButtonElement>(null);
  const [opener] = useState(document.activeElement);
  useLayoutEffect(() => button.current?.focus({ preventScroll: true }), []);
  const close = (): void => {
    onClose();
    // The opener is hidden until the page has rendered without the notice.
    requestAnimationFrame(() => opener instanceof HTMLElement && opener.focus({ preventScroll: true }));
  };
  return (
    <div class="dialog" onKeyDown={(event) => event.key === "Escape" && close()}>
      <p role="status">{children}</p>
      <div class="actions">
        <button ref={button} type="button" onClick={close}>
          Close
        </button>
      </div>
    </div>
  );
}
