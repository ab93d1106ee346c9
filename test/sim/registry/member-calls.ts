import type { ClusterId, Epoch, MemberKey, Prng } from "../../../src/base/index.ts";
import type { PeerCalls } from "../../../src/cluster/index.ts";
import { handleMembershipQuery } from "../../../src/cluster/own-removal.ts";
import type { RaftNode } from "../../../src/node/index.ts";
import type { Member as RaftMember } from "../../../src/raft/index.ts";
import type { MemberCallOutcome } from "../../../src/replica/index.ts";
import type { Gate } from "../gate.ts";
import type { Marks } from "../marks.ts";
import type { Scheduler } from "../scheduler.ts";
import type { FullNode } from "./full-node.ts";
import type { CallAny } from "./held-machines.ts";

const LOSS_CHANCE = 0.02;
const LATENCY_MS_MAX = 5;

interface Member extends Gate {
  readonly key: MemberKey;
  readonly node: RaftNode | undefined;
  readonly full?: FullNode | undefined;
}

export interface Members {
  readonly scheduler: Scheduler;
  readonly marks: Marks;
  readonly hosts: readonly { readonly process: Member | undefined; readonly member: () => RaftMember }[];
  readonly clusterId: ClusterId;
  readonly epoch: Epoch;
}

/** Lets a message arrive late, or never. */
function slowly(scheduler: Scheduler, random: Prng): (task: () => void) => void {
  return (task) => {
    if (!random.chance(LOSS_CHANCE)) scheduler.after(random.float() * LATENCY_MS_MAX, task);
  };
}

/** Calls between members besides Raft's messages. They are slow, and in either direction some are lost. */
export function createMemberCalls(world: Members, from: Member, random: Prng): CallAny {
  const { scheduler, hosts, marks } = world;
  const arrive = slowly(scheduler, random);
  const memberOf = (key: MemberKey): Member | undefined => hosts.find((host) => host.process?.key === key)?.process;
  return (to, { method, body, timeoutMs }, done) => {
    let isOver = false;
    const finish = (answer: MemberCallOutcome): void => {
      if (isOver) return;
      isOver = true;
      timer.cancel();
      from.enter(() => done(answer));
    };
    const timer = scheduler.after(timeoutMs, () => finish({ kind: "lost", reason: "no answer came in time" }));
    arrive(() => {
      const member = memberOf(to);
      member?.enter(() => {
        if (method === "machines") {
          const answer = member.full?.machines?.take(from.key, body);
          if (answer !== undefined) arrive(() => finish({ kind: "answer", body: answer }));
          return;
        }
        if (method !== "propose") return;
        marks.hit("writes handed to the leader");
        member.full?.replica.proposeForwarded(body, (answer) => arrive(() => finish({ kind: "answer", body: answer })));
      });
    });
  };
}

/** Questions to the machines at their addresses about the membership, slow and lossy as the calls above. */
export function askMembers(world: Members, from: Member, random: Prng): Pick<PeerCalls, "ask"> {
  const { scheduler, hosts, clusterId, epoch } = world;
  const arrive = slowly(scheduler, random);
  return {
    ask: (address, { body, timeoutMs }, done) => {
      const asked = hosts.find((host) => host.member().address === address)?.process;
      const timer = scheduler.after(timeoutMs, () =>
        from.enter(() => done({ kind: "lost", reason: "no answer came in time" }, undefined)),
      );
      arrive(() =>
        asked?.enter(() => {
          const answer = handleMembershipQuery(asked.node, body);
          arrive(() => {
            timer.cancel();
            from.enter(() => done({ kind: "answer", body: answer }, { key: asked.key, address, clusterId, epoch }));
          });
        }),
      );
    },
  };
}
