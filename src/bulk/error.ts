/** A file or a change of many keys is rejected, or has stopped. The message is for the user. */
export class BulkError extends Error {
  override readonly name = "BulkError";
}

/** A write has no response, and its sender knows that it was not applied. */
export class NotApplied extends BulkError {}

/** The agent has rejected a write for its keys or values, such as their size. */
export class InputRejected extends BulkError {}

/** The cluster is out of memory or disk space, and accepts only writes that delete. */
export class ClusterFull extends BulkError {}

/** The values of a file may be text, or base64 as Consul writes it. */
export class UnclearFormat extends BulkError {}
