import { dlopen, FFIType, ptr } from "bun:ffi";
import { LIBC, messageOf, repeat, type Clock } from "../base/index.ts";
import type { Logger } from "../telemetry/index.ts";

/** Of Linux: `AF_UNIX`, `SOCK_DGRAM | SOCK_CLOEXEC`, `MSG_DONTWAIT | MSG_NOSIGNAL`, `CLOCK_MONOTONIC`. */
const [UNIX, DATAGRAM, AT_ONCE, MONOTONIC] = [1, 2 | 0x80000, 0x40 | 0x4000, 1];
/** The size of `sun_path`, with its terminating zero. */
const PATH_BYTES_MAX = 108;
const POLL_MS = 50;
/** The poll interval after the node was ready, when only failed messages remain to be sent. */
const SEND_AGAIN_MS = 1000;
/** systemd fails a start after 90 s. A node may legitimately wait for its peers much longer. */
const READY_MS_MAX = 30_000;
/** The service manager may be busy or restarting. */
const SEND_TRIES_MAX = 60;

type Send = (text: string) => boolean;

export interface ServiceManagerOptions {
  readonly clock: Clock;
  readonly logger: Pick<Logger, "warn">;
  /** Why this node is not ready yet; undefined: it is. */
  readonly notReady: () => string | undefined;
}

/**
 * Sends notifications to the service manager, as in sd_notify(3), if `NOTIFY_SOCKET` is set. The variable is removed,
 * so that script checks cannot notify for this process.
 */
export function connectServiceManager(options: ServiceManagerOptions): ServiceManager | undefined {
  const address = process.env["NOTIFY_SOCKET"] ?? "";
  delete process.env["NOTIFY_SOCKET"];
  if (address === "") return undefined;
  const bytes = socketAddress(address);
  const libc = bytes === undefined ? undefined : openLibc();
  if (bytes !== undefined && typeof libc === "object") return new ServiceManager(options, sender(libc, bytes), libc);
  const why = typeof libc === "string" ? libc : "it is neither a path nor an abstract name (@…)";
  options.logger.warn("The service manager is not told when this agent is ready", { NOTIFY_SOCKET: address, why });
  return undefined;
}

export class ServiceManager {
  readonly #options: ServiceManagerOptions;
  readonly #send: Send;
  readonly #libc: Libc;
  readonly #stopPolling: () => void;
  /** Messages that the service manager has not accepted yet. */
  readonly #unsent: string[] = [];
  #tries = 0;
  #isReady = false;

  constructor(options: ServiceManagerOptions, send: Send, libc: Libc) {
    this.#options = options;
    this.#send = send;
    this.#libc = libc;
    const { clock } = options;
    const latest = clock.now() + READY_MS_MAX;
    this.#stopPolling = repeat(
      clock,
      () => (this.#isReady ? SEND_AGAIN_MS : POLL_MS),
      () => {
        if (this.#isReady) return this.#sendAll();
        if (options.notReady() !== undefined && clock.now() < latest) return;
        this.#isReady = true;
        this.#notify("READY=1");
      },
    );
  }

  /** Calls `reload` between the two messages that enclose it. */
  async reloading<Outcome>(reload: () => Promise<Outcome>): Promise<Outcome> {
    // A start that is under way ends with the first READY=1.
    if (!this.#isReady) return reload();
    this.#notify(`RELOADING=1\nMONOTONIC_USEC=${monotonicMicroseconds(this.#libc)}`);
    const outcome = await reload();
    this.#notify("READY=1");
    return outcome;
  }

  stopping(): void {
    this.#stopPolling();
    this.#notify("STOPPING=1");
  }

  #notify(text: string): void {
    this.#unsent.push(text);
    this.#sendAll();
  }

  #sendAll(): void {
    while (this.#unsent[0] !== undefined && this.#send(this.#unsent[0])) {
      this.#unsent.shift();
      this.#tries = 0;
    }
    if (this.#unsent.length === 0 || (this.#tries += 1) < SEND_TRIES_MAX) return;
    this.#options.logger.warn("The service manager does not accept notifications", { lost: this.#unsent.join(" ") });
    this.#unsent.length = 0;
    this.#tries = 0;
  }
}

/** A `sockaddr_un`; undefined: the text names no Unix socket. */
function socketAddress(address: string): Uint8Array | undefined {
  const path = Buffer.from(address);
  if (!/^[/@]./.test(address) || path.length >= PATH_BYTES_MAX) return undefined;
  const family = Buffer.from(Uint16Array.of(UNIX).buffer);
  // An abstract name begins with a zero byte, and has no terminator.
  return Buffer.concat(
    address.startsWith("@") ? [family, Buffer.of(0), path.subarray(1)] : [family, path, Buffer.of(0)],
  );
}

type Libc = Exclude<ReturnType<typeof openLibc>, string>;

/** The runtime cannot send datagrams to Unix sockets. A text says why the C library cannot either. */
function openLibc() {
  const { i32, u64, ptr: pointer } = FFIType;
  try {
    return dlopen(LIBC, {
      socket: { args: [i32, i32, i32], returns: i32 },
      sendto: { args: [i32, pointer, u64, i32, pointer, i32], returns: FFIType.i64 },
      clock_gettime: { args: [i32, pointer], returns: i32 },
    }).symbols;
  } catch (cause) {
    if (messageOf(cause).includes("JIT"))
      return "the runtime has no JIT, which notifications need: remove MemoryDenyWriteExecute=yes from the unit, or set Type=exec. With vm.overcommit_memory=2, too little free memory may be the cause: see docs/reference/memory.md";
  }
  return "this system has no such sockets";
}

function sender(libc: Libc, address: Uint8Array): Send {
  const socket = libc.socket(UNIX, DATAGRAM, 0);
  return (text) => {
    const bytes = Buffer.from(text);
    return (
      Number(libc.sendto(socket, ptr(bytes), bytes.length, AT_ONCE, ptr(address), address.length)) === bytes.length
    );
  };
}

/** The runtime's own clock begins with the process. */
function monotonicMicroseconds(libc: Libc): bigint {
  const time = new BigInt64Array(2);
  libc.clock_gettime(MONOTONIC, ptr(time));
  return (time[0] ?? 0n) * 1_000_000n + (time[1] ?? 0n) / 1000n;
}
