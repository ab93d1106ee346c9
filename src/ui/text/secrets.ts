const SECRET_NAME =
  /pass(?:word|wd|phrase)|secret|token|credential|(?:api|access|private|signing|encryption|master|tls|ssh)[-_./]?key|\.key$|(?<![a-z])(?:pass|pwd?)(?![a-z])/i;

/** The name of a setting within a value, as in `password: x`, `"apiKey": "x"` or `?token=x`. */
const SETTING = /(?<![\w.-])[\w.-]+(?=["']?\s*[:=])/g;

const SECRET_VALUES = [
  // A URL with a password, also without its scheme.
  /:\/\/[^\s/:@]*:\S+@|:[^\s/:@"']+@/,
  // Excerpts that end or begin within such a password. A port is none.
  /:\/\/[^\s/:@[]*:(?!\d*(?:[/?#,;"']|…?$))[^\s@]+$/,
  /^…[^\s@]*@/,
  /-----BEGIN [A-Z ]*PRIVATE KEY/,
  // A line of such a key, without its heading.
  /^(?=.*[a-z])(?=.*[A-Z])[A-Za-z\d+/]{64,76}$/,
  // An excerpt that begins within a long token, whose name is cut off.
  /^…(?=[a-z]*\d)[a-z\d]{16}/i,
];

/** What is left of a setting's name if an excerpt begins within it, as in `…sword=x`. */
const CUT_SETTING = /^…(\w*)["']?\s*[:=]/;
const CUT_NAMES = [
  "password",
  "passwd",
  "passphrase",
  "secret",
  "token",
  "credentials",
  "api_key",
  "apikey",
  "access_key",
  "private_key",
  "secret_key",
];

/** How a diff marks the parts that it omits from a long line. */
const OMISSION = /\[…\d+ characters…\]/g;

/** Whether a value, or an excerpt of it, looks like a secret by its name or by its text. */
export function looksSecret(name: string, text: string): boolean {
  // Each part keeps an ellipsis where it was cut.
  const parts = text.replaceAll(OMISSION, "…\0…").split("\0");
  return SECRET_NAME.test(name) || parts.some((part) => hasSecret(part.trim()));
}

function hasSecret(excerpt: string): boolean {
  const cut = CUT_SETTING.exec(excerpt)?.[1]?.toLowerCase();
  return (
    SECRET_VALUES.some((pattern) => pattern.test(excerpt)) ||
    (excerpt.match(SETTING) ?? []).some((setting) => SECRET_NAME.test(setting)) ||
    (cut !== undefined && CUT_NAMES.some((one) => one.endsWith(cut)))
  );
}
