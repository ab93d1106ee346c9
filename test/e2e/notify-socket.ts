import { dlopen, FFIType, ptr } from "bun:ffi";
import { until } from "../until.ts";

const { i32, u64, i64, ptr: pointer } = FFIType;
const [UNIX, DATAGRAM, AT_ONCE] = [1, 2, 0x40];

/** A service manager's socket at a path, or at an abstract name that begins with @. */
export function openNotifySocket(address) {
  const { symbols: libc } = dlopen("libc.so.6", {
    socket: { args: [i32, i32, i32], returns: i32 },
    bind: { args: [i32, pointer, i32], returns: i32 },
    recv: { args: [i32, pointer, u64, i32], returns: i64 },
    close: { args: [i32], returns: i32 },
  });
  const socket = libc.socket(UNIX, DATAGRAM, 0);
  const bytes = Buffer.from(`\u0001\0${address.replace(/^@/, "\0")}`);
  if (libc.bind(socket, ptr(bytes), bytes.length) !== 0) throw new Error(`cannot bind ${address}`);
  const room = Buffer.alloc(4096);
  return {
    /** Waits for the next message. */
    next: async () => {
      const receive = () => Number(libc.recv(socket, ptr(room), room.length, AT_ONCE));
      return room.toString("utf8", 0, await until("a notification arrives", receive, { is: (size) => size > 0 }));
    },
    close: () => libc.close(socket),
  };
}
