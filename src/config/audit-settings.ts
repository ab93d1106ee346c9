import { flag, path, size } from "./kinds.ts";

/** A smaller file could not hold the longest line. */
const AUDIT_BYTES_MIN = 64 * 1024;

const FILE = path({
  key: "audit.file",
  help: "file of the audit log; unset: audit.log in data_dir",
});

export const AUDIT = {
  isAudited: flag({
    key: "audit.enabled",
    default: "false",
    help: "keep an audit log, with a JSON line for each write and each denied request; implied by audit.file or audit.max_bytes",
  }),
  /** Empty: in the data directory. */
  auditFile: FILE,
  /** 0: no limit. */
  auditBytesMax: size({
    key: "audit.max_bytes",
    default: "256MiB",
    computeDefault: (of) => (of(FILE) === "" ? undefined : 0),
    max: 2 ** 45,
    check: (bytes) => (bytes === 0 || bytes >= AUDIT_BYTES_MIN ? undefined : "must be 0, or at least 64KiB"),
    help: "size at which the audit log is renamed to FILE.1, replacing the previous one; 0: never, the default with audit.file",
  }),
};
