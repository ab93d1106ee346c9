/**
 * Bounds of the command format: the same on every node for ever, unlike the settings, which may be lower and are
 * checked before a command is proposed.
 */
export const COMMAND_LIMITS = {
  keyBytesMax: 4096,
  valueBytesMax: 4 * 1024 * 1024,
  prefixBytesMax: 4096,
  txnOperationsMax: 128,
  /** An entry is applied in one go on every node. */
  deletePrefixMax: 100_000,
  /** What one transaction of etcd's clients may find. Every node copies it, and does so again when it replays its log. */
  etcdFoundBytesMax: 64 * 1024 * 1024,
} as const;

export const SERVICE_LIMITS = {
  nameBytesMax: 256,
  textBytesMax: 4096,
  tagsMax: 64,
  metaMax: 64,
  updatesMax: 1000,
  checksMax: 16,
  thresholdMax: 100,
  /** A day. */
  checkMsMax: 86_400_000,
  /** A year. */
  ttlMsMax: 366 * 86_400_000,
} as const;

export const SESSION_LIMITS = {
  idBytesMax: 64,
  nameBytesMax: 1024,
  /** A year. */
  ttlMsMax: 366 * 86_400_000,
  lockDelayMsMax: 86_400_000,
} as const;

export const ACL_LIMITS = {
  nameBytesMax: 128,
  descriptionBytesMax: 1024,
  rulesMax: 256,
  patternBytesMax: 1024,
  policiesMax: 64,
  detailBytesMax: 64 * 1024,
  roleNameBytesMax: 256,
  /** Of one token. */
  rolesMax: 64,
  /** Of each kind, in one role. */
  identitiesMax: 256,
  /** Of one auth method. They are deleted with it, in one entry. */
  bindingRulesMax: 1000,
  selectorBytesMax: 4096,
  bindNameBytesMax: 1024,
  subjectBytesMax: 512,
  /** Tokens that one entry deletes. */
  sweptMax: 500,
} as const;

export const QUERY_LIMITS = {
  /** Those of a session are deleted with it, in one entry. */
  countMax: 10_000,
  /** Also of a name that a template matches. */
  nameBytesMax: 256,
  textBytesMax: 2048,
  /** Of each list and map. */
  itemsMax: 64,
} as const;

/** Keys on one lease, and locks of one session. All of them go in one entry, when their holder ends. */
export const HELD_KEYS_MAX = 10_000;

/**
 * Of a recursive delete that may go in several entries. Applying an entry stops a node, and each key costs it some
 * microseconds.
 */
export const KEYS_DELETED_IN_STEP = 2500;
