import { createSocket } from "node:dgram";
import { isIP } from "node:net";
import type { CheckDefinition } from "../fsm/index.ts";
import { withConnection } from "./connection.ts";
import { dial, type DialOptions } from "./dial.ts";
import type { ProbeResult } from "./probe-result.ts";
import { parseTarget, type Target } from "./target.ts";

/** @throws Error if the target is not HOST:PORT */
export function targetOf({ kind, target }: CheckDefinition): Target {
  const found = parseTarget("tcp", kind === "grpc" ? (target.split("/")[0] ?? "") : target);
  if (found === undefined) throw new Error(`${target} is not HOST:PORT`);
  return found;
}

/** Passes when the connection is established and, with TLS, the certificate is valid. */
export async function probeTcp(definition: CheckDefinition, dialOptions: DialOptions): Promise<ProbeResult> {
  const target = { ...targetOf(definition), usesTls: definition.usesTls };
  return withConnection(target, { definition, dialOptions }, async () =>
    Promise.resolve({ status: "passing", output: `TCP connect ${definition.target}: Success` }),
  );
}

/** Passes with any response. No response is a failure, since a host that is down sends none either. */
export async function probeUdp(definition: CheckDefinition, dialOptions: DialOptions): Promise<ProbeResult> {
  const { host, port } = targetOf(definition);
  return dial(host, dialOptions, async (address, signal) => {
    const socket = createSocket(isIP(address) === 6 ? "udp6" : "udp4");
    try {
      const answer = await new Promise<string>((resolve, reject) => {
        socket.on("error", reject);
        socket.once("message", () => resolve("answered"));
        signal.addEventListener("abort", () => reject(new Error("no answer in time")), { once: true });
        socket.connect(port, address, (failure?: Error) =>
          failure === undefined ? socket.send("health check") : reject(noRoute(failure)),
        );
      });
      return { status: "passing", output: `UDP ${definition.target}: ${answer}` };
    } finally {
      socket.close();
    }
  });
}

/** Connecting a UDP socket only chooses a route and a source address. The runtime's error has no code. */
function noRoute(cause: Error): Error {
  return Object.assign(new Error(cause.message, { cause }), { code: "ENETUNREACH" });
}
