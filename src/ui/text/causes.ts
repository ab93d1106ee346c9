/** The cause of an outage as a heading. */
export function causeText({ kind, name }: { readonly kind: string; readonly name: string }, isOver = false): string {
  const is = isOver ? "was" : "is";
  if (kind === "machine") return `Node ${name} ${is} unreachable`;
  if (kind === "machine_maintenance") return `Node ${name} ${is} in maintenance`;
  if (kind === "maintenance") return `Instances of ${name} ${isOver ? "were" : "are"} in maintenance`;
  if (kind === "address") return `Checks ${isOver ? "failed" : "fail"} on ${name}`;
  return `Checks ${isOver ? "failed" : "fail"} with: ${name}`;
}
