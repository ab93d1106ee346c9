/** The empty text, and the words that the fields show in its place. */
const NO_LIFETIME = /^(|none|never|unlimited)$/i;

/** A lifetime as the API takes it. Undefined: none. @throws Error for a bare number, which the API reads as seconds */
export function lifetimeIn(text: string): string | undefined {
  const lifetime = text.trim();
  if (/^[\d.]+$/.test(lifetime)) throw new Error(`Add a unit to ${lifetime}, such as ${lifetime}m or ${lifetime}h`);
  return NO_LIFETIME.test(lifetime) ? undefined : lifetime;
}
