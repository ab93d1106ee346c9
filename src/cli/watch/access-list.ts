import { dlopen, FFIType } from "bun:ffi";
import { LIBC } from "../../base/index.ts";

const ATTRIBUTE = Buffer.from("system.posix_acl_access\0");
/** The limit of Linux for an extended attribute. */
const BYTES_MAX = 65_536;

let libc: ReturnType<typeof openLibc>;

/**
 * Gives a file the POSIX access control list of another one, or none if that has none. The mode alone does not suffice:
 * with a list, its group bits are the list's mask, and a new file inherits the list of its directory.
 * @throws Error if the list cannot be set
 */
export function copyAccessList(from: string | Buffer, to: string | Buffer): void {
  libc ??= openLibc();
  if (libc === undefined) return;
  const list = Buffer.allocUnsafe(BYTES_MAX);
  const length = Number(libc.getxattr(cPath(from), ATTRIBUTE, list, list.length));
  if (length < 0) libc.removexattr(cPath(to), ATTRIBUTE);
  else if (libc.setxattr(cPath(to), ATTRIBUTE, list, length, 0) !== 0) throw new Error("Cannot set the file's ACL");
}

function cPath(path: string | Buffer): Buffer {
  return Buffer.concat([Buffer.from(path), Buffer.of(0)]);
}

/** The C library's calls; undefined: the system is not Linux, or forbids the JIT that `bun:ffi` needs. */
function openLibc() {
  const { i32, i64, u64, ptr: pointer } = FFIType;
  try {
    return dlopen(LIBC, {
      getxattr: { args: [pointer, pointer, pointer, u64], returns: i64 },
      setxattr: { args: [pointer, pointer, pointer, u64, i32], returns: i32 },
      removexattr: { args: [pointer, pointer], returns: i32 },
    }).symbols;
  } catch {
    return undefined;
  }
}
