import { expect, test } from "bun:test";
import { createKonsulFsm, encodeCommand, type AclNeed, type Command } from "../fsm/index.ts";
import { Caller } from "./caller.ts";
import { hashSecret } from "./secret-hash.ts";

test("a follower that has no state yet, as a snapshot takes its place, denies nothing that the snapshot allows", async () => {
  const fsm = createKonsulFsm();
  const write = (command: Command): void => {
    const index = fsm.appliedIndex + 1;
    fsm.apply({ kind: "command", index, time: 0, data: encodeCommand(command) });
  };
  const token = { accessor: "a", secretHash: hashSecret("s"), description: "", expiresAt: 0 };
  write({ kind: "acl-token-create", ...token, policies: ["global-management"] });
  write({ kind: "acl-token-update", accessor: "anonymous", description: "", policies: ["global-management"] });
  const frozen = fsm.freeze();
  const claim = { ...frozen.moment, stateHash: fsm.stateHash(), hashVersion: frozen.hashVersion };
  const parts: Uint8Array[] = [];
  for (let part = frozen.next(1000); part !== undefined; part = frozen.next(1000)) parts.push(part);
  const context = {
    replica: {
      fsm,
      leadingTerm: () => undefined,
      pendingRestore: () => undefined,
      hasCaughtUp: () => true,
      isOlderThan: () => false,
      prepareRead: async () => {
        for (const part of parts) fsm.restorePart(part);
        fsm.restoreEnd(claim);
        return Promise.resolve(undefined);
      },
    },
    clock: { wall: () => 0 },
    access: {
      isEnabled: true,
      isAllowedByDefault: false,
      staleMsMax: 1000,
      initialManagementToken: "",
      initialManagementTokenHash: "",
    },
  };
  const needs: readonly AclNeed[] = [{ resource: "kv", capability: "read", scope: { exact: "k" } }];
  const [stream, caller] = [new Caller(context, "s"), new Caller(context, "s")];
  await stream.demand(needs);
  write({ kind: "acl-policy-set", name: "p", description: "", rules: [] });
  fsm.restoreStart();
  expect(stream.denial()).toBeUndefined();
  await caller.demand(needs);
  expect(caller.actor).toBe("a");

  fsm.restoreStart();
  const anonymous = new Caller(context, undefined);
  await anonymous.demand(needs);
  expect(anonymous.actor).toBe("anonymous");
});

test("a new leader that has not applied all entries of the last one denies no token that is in them", async () => {
  const fsm = createKonsulFsm();
  const core = { role: "leader", leader: "a", term: 2, appliedTerm: 1 };
  let asked = 0;
  const context = {
    replica: {
      fsm,
      leadingTerm: () => core.term,
      pendingRestore: () => undefined,
      hasCaughtUp: () => true,
      isOlderThan: () => false,
      status: () => ({ core }),
      prepareRead: async () => {
        asked += 1;
        const token = { accessor: "a", secretHash: hashSecret("s"), description: "", expiresAt: 0, policies: [] };
        const data = encodeCommand({ kind: "acl-token-create", ...token });
        fsm.apply({ kind: "command", index: 2, time: 0, data });
        core.appliedTerm = 2;
        return Promise.resolve(undefined);
      },
    },
    clock: { wall: () => 0 },
    access: {
      isEnabled: true,
      isAllowedByDefault: false,
      initialManagementToken: "",
      initialManagementTokenHash: "",
    },
  };
  const event = encodeCommand({ kind: "acl-token-update", accessor: "anonymous", description: "", policies: [] });
  fsm.apply({ kind: "command", index: 1, time: 0, data: event });
  await new Caller(context, "s").demand([]);
  expect(asked).toBe(1);
  expect(() => new Caller(context, "another").demand([])).toThrow("not known");
  expect(asked).toBe(1);
});

test.each([
  ["its deletion", { kind: "acl-token-delete", accessor: "a" }, "not known"],
  ["the loss of a policy", { kind: "acl-token-update", accessor: "a", description: "", policies: [] }, "lacks kv:read"],
  ["its expiry", undefined, "has expired"],
])("a token that a request has identified is rejected after %s", async (_, change, message) => {
  const fsm = createKonsulFsm();
  const apply = (command) =>
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data: encodeCommand(command) });
  const token = { accessor: "a", secretHash: hashSecret("s"), description: "", expiresAt: 1000 };
  apply({ kind: "acl-token-create", ...token, policies: ["global-management"] });
  let wall = 0;
  const replica = {
    fsm,
    pendingRestore: () => undefined,
    hasCaughtUp: () => true,
    isOlderThan: () => false,
  };
  const caller = new Caller({ replica, clock: { wall: () => wall }, access: { isEnabled: true } }, "s");
  await caller.demand([{ resource: "kv", capability: "read", scope: { exact: "k" } }]);
  caller.confirm();
  if (change === undefined) wall = 1000;
  else apply(change);
  expect(() => caller.confirm()).toThrow(message);
});

/** A follower whose log so far is that of a forming cluster, with "s" as its configured token. */
function formingFollower(onCatchUp: (bootstrapWithAnotherToken: () => void) => unknown = () => undefined) {
  const fsm = createKonsulFsm();
  const membership = { members: new Map([["a", {}]]), votersExpected: 3 };
  const bootstrap = (): void => {
    const token = { accessor: "a", secretHash: hashSecret("another"), resetIndex: 0 };
    fsm.apply({ kind: "command", index: 1, time: 0, data: encodeCommand({ kind: "acl-bootstrap", ...token }) });
  };
  const context = {
    replica: {
      fsm,
      status: () => ({ core: { role: "follower", membership } }),
      leadingTerm: () => undefined,
      pendingRestore: () => undefined,
      hasCaughtUp: () => false,
      isOlderThan: () => false,
      prepareRead: async () => Promise.resolve(onCatchUp(bootstrap)),
    },
    clock: { wall: () => 0 },
    access: { isEnabled: true, initialManagementToken: "s", initialManagementTokenHash: "" },
  };
  const caller = new Caller(context, "s");
  caller.acceptConfiguredToken();
  const read = async () => caller.demand([{ resource: "cluster", capability: "read", scope: { exact: "" } }]);
  return { caller, membership, bootstrap, read };
}

test("the configured token reads about a forming cluster without a leader, until the cluster has tokens", async () => {
  const { caller, bootstrap, read } = formingFollower(() => ({ kind: "no-leader" }));
  await read();
  bootstrap();
  expect(() => caller.confirm()).toThrow("The token is not known");
});

test("a log that is being replayed does not revive the configured token", async () => {
  expect(
    await formingFollower((bootstrap) => bootstrap())
      .read()
      .catch(String),
  ).toContain("The token is not known");
  expect(
    await formingFollower(() => ({ kind: "timeout" }))
      .read()
      .catch(String),
  ).toContain("did not catch up");
  const { membership, read } = formingFollower(() => ({ kind: "no-leader" }));
  delete membership.votersExpected;
  expect(await read().catch(String)).toContain("No cluster leader");
});
