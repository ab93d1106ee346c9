import { duration, integer, size } from "./kinds.ts";
import { availableMemoryBytes, stateLimitFor } from "./memory.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;

const MEMORY_BYTES = size({
  key: "limits.memory_bytes",
  default: "0",
  check: (bytes) => (bytes === 0 || bytes >= 64 * 2 ** 20 ? undefined : "must be 0, or at least 64MiB"),
  help: "memory that this agent may use, at least 64MiB, from which other limits are derived; 0: the limit of its container or systemd unit, or the host's memory",
});

export const LIMITS = {
  keyBytesMax: size({
    key: "limits.max_key_bytes",
    isReloadable: true,
    default: "1KiB",
    min: 1,
    max: 1024,
    help: "maximum size of a key",
  }),
  valueBytesMax: size({
    key: "limits.max_value_bytes",
    isReloadable: true,
    default: "512KiB",
    min: 1,
    max: 2 ** 20,
    help: "maximum size of a value",
  }),
  txnBytesMax: size({
    key: "limits.max_txn_bytes",
    isReloadable: true,
    default: "1MiB",
    min: 1024,
    max: 2 ** 21,
    help: "maximum size of the keys and values in one transaction",
  }),
  inflightBytesMax: size({
    key: "limits.max_inflight_bytes",
    default: "64MiB",
    min: 2 ** 20,
    max: 2 ** 32,
    help: "maximum size of pending writes; further ones are rejected as overloaded",
  }),
  memoryBytes: MEMORY_BYTES,
  stateBytesMax: size({
    key: "limits.max_state_bytes",
    isReloadable: true,
    default: "2GiB",
    min: 2 ** 20,
    computeDefault: (of) => stateLimitFor(availableMemoryBytes(of(MEMORY_BYTES))),
    help: "state size above which writes that add data are rejected; deletes still work. With less than 6.25 GiB of memory, the default is a third of the memory above 256 MiB",
  }),
  recursiveDeleteMax: integer({
    key: "limits.max_recursive_delete",
    isReloadable: true,
    default: "10000",
    min: 1,
    max: 1e6,
    help: "maximum number of keys in one recursive delete; values above 100000 act as 100000",
  }),
  watchersMax: integer({
    key: "limits.max_watchers",
    isReloadable: true,
    default: "10000",
    max: 1e6,
    help: "maximum number of concurrent watches and blocking queries, except etcd's watches; with ACLs, applications' shares can double it",
  }),
  etcdWatchesMax: integer({
    key: "limits.max_etcd_watches",
    isReloadable: true,
    default: "0",
    max: 1e7,
    help: "maximum number of watches of etcd's API on a server; 0: 100000, or limits.max_watchers if that is higher; with ACLs, applications' shares can double it",
  }),
  addressWatchersMax: integer({
    key: "limits.max_watchers_per_address",
    isReloadable: true,
    default: "0",
    max: 1e6,
    help: "maximum number of concurrent watches and blocking queries per client address; 0: only limits.max_watchers applies",
  }),
  connectionsMax: integer({
    key: "limits.max_connections",
    isReloadable: true,
    default: "0",
    max: 1e7,
    help: "maximum number of connections on all ports together; 0: three quarters of the open file limit, and at most one per 128 KiB of memory",
  }),
  streamsMax: integer({
    key: "limits.max_streams",
    isReloadable: true,
    default: "0",
    max: 1e7,
    help: "maximum number of streams and requests in progress on all ports together; 0: one per 32 KiB of the memory above 256 MiB, up to 50000, and at least 1.25 times limits.max_watchers",
  }),
  bufferedBytesMax: size({
    key: "limits.max_buffered_bytes",
    isReloadable: true,
    default: "0",
    help: "maximum size of incomplete requests and unread responses on all ports together; 0: a sixteenth of the memory, up to 1 GiB",
  }),
  waitMsMax: duration({
    key: "limits.max_wait",
    isReloadable: true,
    default: "10m",
    min: 1,
    max: DAY_MS,
    help: "maximum wait time of a blocking query",
  }),
  requestTimeoutMs: duration({
    key: "limits.request_timeout",
    isReloadable: true,
    default: "10s",
    min: 10,
    max: 10 * MINUTE_MS,
    help: "timeout of a write; after it, the outcome is unknown",
  }),
  shutdownTimeoutMs: duration({
    key: "limits.shutdown_timeout",
    isReloadable: true,
    default: "10s",
    max: 10 * MINUTE_MS,
    help: "timeout of a graceful shutdown",
  }),
  diskReserveBytes: size({
    key: "limits.disk_reserve_bytes",
    default: "64MiB",
    max: 2 ** 40,
    help: "disk space reserved for deletes; writes that add data are rejected while no majority of the voters has more",
  }),
  watchWindow: integer({
    key: "limits.watch_window",
    default: "100000",
    min: 1,
    max: 1e7,
    help: "number of recent changes retained for watches",
  }),
  page: integer({
    key: "limits.page",
    isReloadable: true,
    default: "1000",
    min: 1,
    max: 10_000,
    help: "number of keys per page of a list",
  }),
};
