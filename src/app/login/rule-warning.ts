// Binding rules that are valid, but grant more than their author is likely to mean.
import { isObject } from "../../base/index.ts";
import type { AclBindingRuleRow } from "../../fsm/index.ts";
import { parseExpression, type Expression } from "../expression/expression.ts";
import { storedConfig } from "./config-fields.ts";

type Method = { readonly config: string };
type Rule = Pick<AclBindingRuleRow, "selector" | "bindName" | "bindVariable">;

interface SharedIssuer {
  readonly host: string;
  readonly name: string;
  /** The claims that say whose JWT it is, the best one first. */
  readonly owners: readonly string[];
}

/** Anybody can get a valid JWT from these, for any audience. */
const SHARED_ISSUERS: readonly SharedIssuer[] = [
  {
    host: "token.actions.githubusercontent.com",
    name: "GitHub Actions",
    // Not `job_workflow_ref`: any repository can call a public reusable workflow.
    owners: [
      "repository_id",
      "repository_owner_id",
      "enterprise_id",
      "repository",
      "repository_owner",
      "enterprise",
      "workflow_ref",
      "sub",
    ],
  },
  {
    host: "gitlab.com",
    name: "gitlab.com",
    owners: [
      "project_id",
      "namespace_id",
      "project_path",
      "namespace_path",
      "job_project_id",
      "job_namespace_id",
      "sub",
    ],
  },
];

/** Why the rule would admit everybody, as words that complete "The selector …"; undefined: it would not. */
export function openRuleProblem(method: Method, { selector }: Pick<Rule, "selector">): string | undefined {
  const issuer = selector.trim() === "" ? sharedIssuerOf(method) : undefined;
  return issuer && `must not be empty, because ${adviceFor(issuer)}`;
}

export function bindingRuleWarning(method: Method, rule: Rule): string | undefined {
  const issuer = sharedIssuerOf(method);
  if (issuer !== undefined && !limitsOwner(method, issuer, rule.selector))
    return `The selector may match strangers, because ${adviceFor(issuer)}`;
  if (isKeyPrefix(rule) && /^[^/]*\$\{/.test(rule.bindVariable))
    return "A claim chooses the top-level prefix, which may be that of another application. Put a fixed segment first, such as apps/";
  return undefined;
}

export function isKeyPrefix({ bindName }: Pick<Rule, "bindName">): boolean {
  return bindName.startsWith("konsul/key-prefix");
}

function adviceFor({ name, owners }: SharedIssuer): string {
  return `every user of ${name} can get a valid JWT for any audience. Map the claim ${owners[0]} or ${owners[1]}, and compare it with ==`;
}

function sharedIssuerOf(method: Method): SharedIssuer | undefined {
  const config = storedConfig(method);
  const [issuer, discovery, jwks] = ["BoundIssuer", "OIDCDiscoveryURL", "JWKSURL"].map((name) => {
    const text = config[name];
    return typeof text === "string" && text.trim() !== "" ? text.trim() : undefined;
  });
  const named = issuer ?? discovery;
  const text = named ?? jwks ?? "";
  const url = URL.parse(text.includes("://") ? text : `https://${text}`);
  // A GitHub enterprise can have an issuer of its own, with a path.
  if (url === null || (named !== undefined && url.pathname !== "/")) return undefined;
  return SHARED_ISSUERS.find(({ host }) => host === url.hostname);
}

/** Whether each way to match compares a claim that names the owner, or tests a group. */
function limitsOwner(method: Method, { owners }: SharedIssuer, selector: string): boolean {
  const mappings = storedConfig(method)["ClaimMappings"];
  const fields = owners.map((claim) => (isObject(mappings) ? (mappings[claim] ?? mappings[`/${claim}`]) : undefined));
  const limits = (expression: Expression): boolean => {
    if (expression.kind === "not") return false;
    if (expression.kind !== "match") return expression.parts[expression.kind === "and" ? "some" : "every"](limits);
    const {
      selector: [group, name],
      operator,
      value,
      isNegated,
    } = expression;
    if (isNegated || name === undefined) return false;
    if (group === "list") return operator === "contains";
    // Without its end, `^acme` also matches `acme-evil`.
    const isAnchored =
      operator === "matches" && /^\^[\w:-]+(?:\$$|\/(?![?*{]))/.test(value) && !/\|(?![^(]*\))/.test(value);
    return fields.includes(name) && (operator === "equals" || isAnchored);
  };
  try {
    return limits(parseExpression(selector));
  } catch {
    return false;
  }
}
