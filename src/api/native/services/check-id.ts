/**
 * The ID of a check: `service:NAME:INSTANCE`, followed by the name of the check if the cluster runs it. A colon within
 * a name is written `~.`, so that IDs are unambiguous. A tilde is doubled only where `~.` could be meant.
 */
export function toCheckId(...names: readonly string[]): string {
  return ["service", ...names.map((name) => name.replace(/~(?=[.~:])/g, "~~").replaceAll(":", "~."))].join(":");
}

/** The parts between the colons, as they were before `toCheckId`. */
export function splitCheckId(id: string): readonly string[] {
  return id.split(":").map((part) => part.replace(/~[.~]/g, (mark) => (mark === "~." ? ":" : "~")));
}
