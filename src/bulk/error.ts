/** A file or a change of many keys is rejected, or has stopped. The message is for the user. */
export class BulkError extends Error {
  override readonly name = "BulkError";
}

/** The values of a file may be text, or base64 as Consul writes it. */
export class UnclearFormat extends BulkError {}
