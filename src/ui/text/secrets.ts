const SECRET_NAME =
  /pass(?:word|wd|phrase)|secret|token|credential|(?:api|access|private|signing|encryption|master|tls|ssh)[-_./]?key|\.key$|(?<![a-z])(?:pass|pwd?)(?![a-z])/i;

/** The name of a setting within a value, as in `password: x`, `"apiKey": "x"` or `?token=x`. */
const SETTING = /[\w.-]+(?=["']?\s*[:=])/g;

const SECRET_VALUES = [
  // A URL with a password, also without its scheme.
  /:\/\/[^\s/:@]*:\S+@|:[^\s/:@"']+@/,
  // Excerpts that end or begin within such a password. A port is none.
  /:\/\/[^\s/:@[]*:(?!\d*(?:[/?#,;"']|…?$))[^\s@]+$/,
  /^…[^\s@]*@/,
  /-----BEGIN [A-Z ]*PRIVATE KEY/,
];

/** Whether a value, or an excerpt of it, looks like a secret by its name or by its text. */
export function looksSecret(name: string, text: string): boolean {
  return (
    SECRET_NAME.test(name) ||
    SECRET_VALUES.some((pattern) => pattern.test(text)) ||
    (text.match(SETTING) ?? []).some((setting) => SECRET_NAME.test(setting))
  );
}
