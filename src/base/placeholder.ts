/**
 * The variables of shells, Kubernetes, Windows and template engines. A bare `$NAME` has one case, which keeps generated
 * passwords that begin with `$` valid.
 */
const VARIABLE = /^(?:\$\{.+\}|\$\(.+\)|\$[A-Z_][A-Z\d_]*|\$[a-z_][a-z\d_]*|%[A-Za-z_]\w*%|\{\{.+\}\}|<%=.+%>)$/;

/** Whether a secret is nothing but a variable that was never expanded, such as `${TOKEN}`, with or without quotes. */
export function isPlaceholder(secret: string): boolean {
  return VARIABLE.test(secret.trim().replace(/^(["'])(.*)\1$/, "$2"));
}
