import { spyOn } from "bun:test";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectSecurely } from "node:tls";

/** The sleeps of a drain: for the old connections, before a listener closes, and for the last connections. */
export type Step = "old" | "closing" | "last";

/**
 * Runs the step's function, with the number of its round, in place of each sleep of a drain, and counts the rounds. It
 * tells the steps apart by the name `holdOffListeners` and by `ROUND_MS` of `drain.ts`, so it must follow changes of both.
 */
export function stepDrains(steps: Partial<Record<Step, (round: number) => unknown>> = {}) {
  const { sleep } = Bun;
  const rounds = { old: 0, closing: 0, last: 0 };
  const spy = spyOn(Bun, "sleep").mockImplementation(async (ms) => {
    const { stack = "" } = new Error();
    // etcd's port waits in the same function, but is no HTTP listener.
    if (stack.includes("/etcd/server.ts")) return sleep(ms);
    const caller = stack.split("\n").find((line) => /:\d+/.test(line) && !line.includes(import.meta.file));
    if (caller?.includes("/drain.ts") !== true) return sleep(ms);
    const step = caller.includes("holdOffListeners") ? "closing" : stepOf(ms);
    rounds[step] += 1;
    await steps[step]?.(rounds[step]);
    return sleep(5);
  });
  return { rounds, [Symbol.dispose]: () => spy.mockRestore() };
}

const stepOf = (ms: unknown): Step => (ms === 100 ? "old" : "last");

export async function openSocket(port: number, host = "127.0.0.1"): Promise<Socket> {
  const socket = connect(port, host);
  await once(socket, "connect");
  return socket.on("error", () => undefined);
}

export async function shakeHands(socket: Socket): Promise<Socket> {
  const secure = connectSecurely({ socket, rejectUnauthorized: false });
  await Promise.race([once(secure, "secureConnect"), once(secure, "close")]);
  return secure.on("error", () => undefined);
}

/** Sends a request, or its end. Returns the status, followed by "close" if the response says so, or "cut". */
export async function exchange(socket: Socket, text = requestOf("GET /")): Promise<string> {
  if (socket.destroyed) return "cut";
  socket.write(text);
  const response = await new Promise<string>((resolve) => {
    socket.once("data", (bytes) => resolve(String(bytes))).once("close", () => resolve(""));
  });
  if (response === "") return "cut";
  return `${response.split(" ")[1]}${/^connection: close/im.test(response) ? " close" : ""}`;
}

export function requestOf(line: string): string {
  return `${line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n`;
}
