export { collectEverywhere, collectOnRequest } from "./collect-garbage.ts";
export { lockFolder } from "./dir-lock.ts";
export { readEntries, writeEntries } from "./entry-codec.ts";
export {
  copyDatabase,
  databaseFiles,
  removeDatabase,
  replaceFile,
  storePaths,
  syncDirectory,
  type DataFolders,
  type StorePaths,
} from "./files.ts";
export { markFolder, readFolderMark, type FolderMark } from "./folder-mark.ts";
export { openLogStore } from "./log-store.ts";
export {
  encodeMembershipRecord,
  readMembershipRecord,
  writeMembershipRecord,
  type MembershipRecord,
} from "./member-record.ts";
export { createMemoryLogStore } from "./memory-log-store.ts";
export { createMemorySnapshotStore } from "./memory-snapshot-store.ts";
export { Spool } from "./spool.ts";
export { UNTRUSTED_ADVICE, type OpenFailure } from "./open-failure.ts";
export { openStores } from "./open-stores.ts";
export { createPrivateFile, makeDatabasesPrivate } from "./private-files.ts";
export { lastQuarantine, quarantine } from "./quarantine.ts";
export { freeBytesMin, roomIn, spareBytesIn, type Room } from "./reserve.ts";
export { openSnapshotStore } from "./snapshot-store.ts";
export { goBehindOtherThreads } from "./thread-priority.ts";
