/** A lifetime as the API takes it. Undefined: none. @throws Error for a bare number, which the API reads as seconds */
export function lifetimeIn(text: string): string | undefined {
  const lifetime = text.trim();
  if (/^[\d.]+$/.test(lifetime)) throw new Error(`Add a unit to ${lifetime}, such as ${lifetime}m or ${lifetime}h`);
  return lifetime === "" ? undefined : lifetime;
}
