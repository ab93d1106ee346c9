/** Servers and client agents report it alike. */
export const FAILING_AUDIT = {
  kind: "audit_failing",
  textOf: (reason: string): string =>
    `Changes and denials are not recorded: ${reason}. Make the file writable, or correct audit.file.`,
} as const;
