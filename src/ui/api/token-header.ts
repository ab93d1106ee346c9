// The token goes into `Authorization`, which proxies keep out of their logs, unless a proxy needs that header for a password.

/** Needs no token, and lies among the paths that a proxy's password protects. */
const PROBE_PATH = "/acl/oidc/methods";
const PROBE_TIMEOUT_MS = 2000;

let probe: Promise<void> | undefined;
let hasProxyPassword = false;

/** The header that carries this token. */
export async function tokenHeader(secret: string): Promise<Readonly<Record<string, string>>> {
  if (secret === "") return {};
  probe ??= probeForPassword();
  await probe;
  // `fetch` throws at other characters, which would look like an agent that is down. This way the agent rejects them.
  const text = secret.replaceAll(/[^ -~\xA0-\xFF]/g, "?");
  return hasProxyPassword ? { "X-Konsul-Token": text } : { Authorization: `Bearer ${text}` };
}

/** Returns whether the response is a proxy's demand for a Basic password. If so, later tokens leave `Authorization` to it. */
export function notePasswordDemand({ status, headers }: Response): boolean {
  const isDemand = status === 401 && /(?:^|,)\s*Basic\b/i.test(headers.get("WWW-Authenticate") ?? "");
  hasProxyPassword ||= isDemand;
  return isDemand;
}

/**
 * Provokes the proxy's 401 without credentials. After a 401 for an ordinary request with a token, Chromium would forget
 * the password, and prompt for it until the user cancels.
 */
async function probeForPassword(): Promise<void> {
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  await fetch(PROBE_PATH, { method: "HEAD", credentials: "omit", redirect: "manual", cache: "no-store", signal }).then(
    notePasswordDemand,
    () => undefined,
  );
}
