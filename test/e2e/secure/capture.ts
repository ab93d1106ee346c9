import { createSocket } from "node:dgram";
import { readFileSync } from "node:fs";
import { until } from "../../until.ts";
import { tracked } from "../agent-process.ts";

export interface Capture {
  /** All packets up to now. A marker that is sent to `address` shows that tcpdump has written them. */
  soFar(address: string): Promise<Buffer>;
  /** @throws Error if packets were dropped */
  stop(): Promise<void>;
}

/** Records all packets that cross a bridge. */
export async function startCapture(bridge: string, file: string): Promise<Capture> {
  const flags = [`--interface=${bridge}`, "-n", "--packet-buffered", "--buffer-size=32768", "-Z", "root", "-w", "-"];
  const child = tracked(Bun.spawn(["tcpdump", ...flags], { stdout: Bun.file(file), stderr: Bun.file(`${file}.log`) }));
  const log = (): string => readFileSync(`${file}.log`, "utf8");
  await until("tcpdump listens", log, { is: (text) => text.includes("listening on") });
  return {
    soFar: async (address) => {
      const [marker, socket] = [crypto.randomUUID(), createSocket("udp4").on("error", () => undefined)];
      const hasMarker = (): boolean => {
        socket.send(marker, 9, address);
        return readFileSync(file).includes(marker);
      };
      await until("the capture has the marker", hasMarker, { everyMs: 200 }).finally(() => socket.close());
      return readFileSync(file);
    },
    stop: async () => {
      child.kill("SIGINT");
      await child.exited;
      if (!/^0 packets dropped by kernel/m.test(log())) throw new Error(`The capture is incomplete: ${log()}`);
    },
  };
}
