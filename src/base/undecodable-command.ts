/**
 * The bytes are no command that this program knows. If a committed entry has such bytes, the node stops and never skips
 * the entry.
 */
export class UndecodableCommand extends Error {
  override readonly name = "UndecodableCommand";
}
