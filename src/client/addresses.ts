const DEFAULT_PORT = 8888;

/**
 * The base URLs in a comma-separated list; the local agent if it is empty. An address without a scheme gets `scheme`,
 * and the default port unless it names one. @throws TypeError that names `source`
 */
export function parseAddresses(list: string, source: string, scheme = "http"): readonly string[] {
  const all = list.split(",").flatMap((one) => one.trim() || []);
  if (all.length === 0) return [`http://127.0.0.1:${DEFAULT_PORT}`];
  return all.map((one) => {
    const url = one.includes("://") ? one : `${scheme}://${one}${/:\d+\/*$/.test(one) ? "" : `:${DEFAULT_PORT}`}`;
    // A port alone would be read as the number of an IPv4 address.
    if (!URL.canParse(url) || !/^https?:\/\/[^?#]+$/i.test(url) || /^\d+$/.test(one))
      throw new TypeError(`${source} must be HOST:PORT or an http or https URL: it is "${one}"`);
    return url.replace(/\/+$/, "");
  });
}

/** An HTTP header cannot carry other characters, and the runtime's error would look like an unreachable agent. */
export function isValidToken(token: string): boolean {
  return /^[\x21-\x7e]*$/.test(token);
}
