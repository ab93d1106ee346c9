import { expect, test } from "bun:test";
import { createKonsulFsm, encodeCommand } from "../../../fsm/index.ts";
import { keepInitialToken } from "./initial-token.ts";

const acl = { isEnabled: true, initialManagementToken: "s", initialManagementTokenHash: "", hasInitialPolicies: true };

/** A state, and servers that each poll once and die after so many writes. */
function clusterAt(version: number) {
  const fsm = createKonsulFsm();
  const apply = (command) =>
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data: encodeCommand(command) });
  const serve = async (writeCount: number) => {
    let left = writeCount;
    const replica = {
      fsm,
      status: () => ({ core: { leader: "a" } }),
      clusterVersion: () => version,
      prepareRead: () => undefined,
      pendingRestore: () => undefined,
      write: async (command) => (left-- > 0 ? { kind: "done", result: apply(command) } : { kind: "unknown" }),
    };
    const timers: (() => void)[] = [];
    const polled = Promise.withResolvers<void>();
    const at = (_, run) => void (timers.push(run) === 2 && polled.resolve());
    const logger = { info: () => undefined, warn: () => undefined };
    keepInitialToken({ clock: { now: () => 0, at }, config: { acl }, logger }, replica);
    timers[0]();
    await polled.promise;
  };
  return { fsm, apply, serve };
}

test.each([2, 5])(
  "at cluster version %d, a death after any write loses no policy and replaces none",
  async (version) => {
    for (let writeCount = 0; writeCount <= 4; writeCount += 1) {
      const { fsm, apply, serve } = clusterAt(version);
      apply({ kind: "acl-policy-set", name: "backup", description: "mine", rules: [] });
      await serve(writeCount);
      await serve(Infinity);
      expect([...fsm.acl.policyNames()]).toEqual(["backup", "daily-work", "monitoring", "operator", "read-only"]);
      expect([fsm.acl.tokenCount, fsm.acl.policy("backup")?.description]).toEqual([1, "mine"]);
    }
  },
);
