import type { CheckDefinition } from "../fsm/index.ts";
import type { DialOptions } from "./dial.ts";
import { probeHttp } from "./http-probe.ts";
import { probeGrpc, probeH2Ping } from "./http2-probes.ts";
import type { ProbeResult } from "./probe-result.ts";
import { probeScript } from "./script-probe.ts";
import { probeTcp, probeUdp } from "./socket-probes.ts";

export async function probeByKind(check: CheckDefinition, dialOptions: DialOptions): Promise<ProbeResult> {
  switch (check.kind) {
    case "http":
      return probeHttp(check, dialOptions);
    case "tcp":
      return probeTcp(check, dialOptions);
    case "udp":
      return probeUdp(check, dialOptions);
    case "grpc":
      return probeGrpc(check, dialOptions);
    case "h2ping":
      return probeH2Ping(check, dialOptions);
    case "script":
      return probeScript(check, dialOptions.signal);
    case "none":
    case "ttl":
    case "alias":
    case "session":
    default:
      throw new Error(`a check of kind ${check.kind} is not run`);
  }
}
