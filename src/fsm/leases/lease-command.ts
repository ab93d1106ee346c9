import { format, type LogIndex } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";
import { COMMAND_LIMITS } from "../limits.ts";

const { bytes, list, optional, text, u53, u64, where } = format;

/** Leases that one entry ends. */
export const LEASES_ENDED_MAX = 1000;

const id = where(text(64), "A lease's id must not be empty", (value) => value !== "");

const ended = { ids: list(id, LEASES_ENDED_MAX), seenAt: optional(u53) };

/** Type bytes 0xc0 to 0xcf belong to this domain. Those up to 0xc2 are of cluster version 3. */
export const leaseCommands = commandFormat({
  "lease-grant": [0xc0, { id, ttlMs: u53 }],
  /**
   * Ends leases, and deletes all keys that hang on them. `seenAt`: not if one of the keys was written behind this index,
   * as the caller may lack the right to delete it.
   */
  "lease-revoke": [0xc1, ended],
  /** Sets a key that has a lease of its own. `cas` is as in `kv-set`. */
  "lease-put": [
    0xc2,
    {
      id,
      ttlMs: u53,
      key: where(bytes(COMMAND_LIMITS.keyBytesMax), "A key must not be empty", (key) => key.length > 0),
      value: bytes(COMMAND_LIMITS.valueBytesMax),
      flags: u64,
      cas: optional(u53),
    },
  ],
  /** Of cluster version 5: as `lease-revoke`, and begins the lock delay of the keys that are held. */
  "lease-expire": [0xc3, ended],
  /** Of cluster version 6: as `lease-grant`, for an owner. */
  "lease-grant-owned": [0xc4, { id, ttlMs: u53, owner: text() }],
});

export type LeaseCommand<Kind = unknown> = CommandOf<typeof leaseCommands, Kind>;

export type LeaseResult =
  | { readonly kind: "lease-granted" }
  | { readonly kind: "lease-exists" }
  /** Nothing ended, as a key was written meanwhile. */
  | { readonly kind: "lease-changed" }
  /** `ended`: leases that were there. */
  | { readonly kind: "leases-revoked"; readonly modifyIndex: LogIndex; readonly ended: number; readonly keys: number };
