import type { Replica } from "../../../replica/index.ts";
import type { NodeStart } from "../../start-options.ts";
import { DetourReceiver } from "./detour-receiver.ts";
import { DetourSender } from "./detour-sender.ts";
import type { Peers } from "../peers.ts";

/** Both ends of the detour through the leader, since any server may lead or fall behind. */
export interface DetourEnds {
  readonly sender: DetourSender;
  readonly receiver: DetourReceiver;
  readonly stop: () => void;
}

export function startDetour(
  { clock, config, budget }: NodeStart,
  replica: Replica,
  { transport }: Peers,
  ownNodeName: () => string,
): DetourEnds {
  const sender = new DetourSender({ clock, config, replica, transport, ownNodeName });
  const receiver = new DetourReceiver({ clock, config, replica, budget: budget.ports.peer });
  transport.serveForwarding(receiver);
  const stop = (): void => {
    sender.stop();
    receiver.stop();
  };
  return { sender, receiver, stop };
}
