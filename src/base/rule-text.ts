/**
 * Parses a native ACL rule in its short form, RESOURCE:CAPABILITIES or RESOURCE:MATCH:PATTERN:CAPABILITIES, into the
 * API's JSON. The pattern may contain colons. Returns undefined if the text has neither form.
 */
export function parseRuleText(written: string): Readonly<Record<string, unknown>> | undefined {
  const [first = "", second = "", ...rest] = written.split(":");
  const resource = keyword(first);
  const match = keyword(second);
  const capabilities = (rest.at(-1) ?? second).split(",").map(keyword);
  if (rest.length === 0) return { resource, capabilities };
  if (!["prefix", "exact", "glob"].includes(match) || rest.length === 1) return undefined;
  return { resource, [match]: rest.slice(0, -1).join(":"), capabilities };
}

/** Only a rule's pattern is sensitive to case and spaces. */
function keyword(written: string): string {
  return written.trim().toLowerCase();
}
