import { once } from "node:events";
import { connect } from "node:net";

/**
 * Connects to all addresses at once, and returns the first that accepts. Nothing is sent, and all connections are closed.
 * @throws the error of the last address, if none accepts
 */
export async function firstToAccept(addresses: readonly string[], port: number, signal: AbortSignal): Promise<string> {
  const attempts = addresses.map((address) => ({ address, socket: connect(port, address) }));
  try {
    return await Promise.any(
      attempts.map(async ({ address, socket }) => once(socket, "connect", { signal }).then(() => address)),
    );
  } catch (cause) {
    throw cause instanceof AggregateError ? cause.errors.at(-1) : cause;
  } finally {
    for (const { socket } of attempts) socket.destroy();
  }
}
