import type { Prng } from "../../../src/base/index.ts";
import type { PeerCalls, PeerIdentity } from "../../../src/cluster/index.ts";
import type { Gate } from "../gate.ts";
import type { World } from "../world.ts";

/** The server at an address. */
export interface Answerer {
  readonly gate: Gate;
  readonly peer: PeerIdentity;
  readonly handle: (
    call: { readonly method: string; readonly body: Uint8Array; readonly peer: PeerIdentity },
    answer: (body: Uint8Array) => void,
  ) => void;
}

interface Dialing {
  readonly random: Prng;
  readonly from: { readonly number: number; readonly gate: Gate; readonly peer: PeerIdentity };
  readonly answererAt: (number: number) => Answerer | undefined;
}

/** The calls of a server that is no member yet. They pass the same cuts, delays and losses as Raft's messages. */
export function createAddressCalls(world: World, { random, from, answererAt }: Dialing): PeerCalls {
  const { scheduler, network, hosts } = world;
  const carry = (source: number, target: number, arrive: () => void): void => {
    if (!network.isCalm && random.chance(network.options.lossChance)) return;
    const tryNow = (): void => {
      if (network.links.holdIfCut(source, target, tryNow) === "open") arrive();
    };
    scheduler.after(network.links.latency(source, target), tryNow);
  };
  return {
    call: () => world.fail("ports", "a server that is no member calls by key"),
    ask: (address, { method, body, timeoutMs }, done) => {
      let isOver = false;
      const finish: typeof done = (outcome, peer) => {
        if (isOver) return;
        isOver = true;
        timer.cancel();
        from.gate.enter(() => done(outcome, peer));
      };
      const timer = scheduler.after(timeoutMs, () => finish({ kind: "lost", reason: "timed out" }, undefined));
      const to = hosts.findIndex((host) => host.member().address === address);
      const reply = (...answer: Parameters<typeof done>): void => carry(to, from.number, () => finish(...answer));
      carry(from.number, to, () => {
        const server = answererAt(to);
        if (server === undefined && hosts[to]?.isOn === true) reply({ kind: "not-sent", reason: "refused" }, undefined);
        server?.gate.enter(() =>
          server.handle({ method, body, peer: from.peer }, (answer) =>
            reply({ kind: "answer", body: answer }, server.peer),
          ),
        );
      });
    },
  };
}
