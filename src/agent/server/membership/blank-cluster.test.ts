import { expect, test } from "bun:test";
import { utf8 } from "../../../base/index.ts";
import { checkInput, encodeCommand, instanceInput, nodeInput, registration, TIME_OF_DAY } from "../../../fsm/index.ts";
import { isBlankCluster } from "./blank-cluster.ts";
import { createCluster } from "../../identity.ts";

const SELF = {
  id: "a",
  incarnation: "00000000000000aa",
  name: "a",
  address: "",
  httpAddress: "",
  zone: "",
  version: "0",
};
const SERVER = nodeInput("a", { kind: "server" });
const DATE = { kind: "settings-set", name: TIME_OF_DAY, text: "1" };
const OWN = registration(SERVER, {
  service: instanceInput("consul", { origin: "server" }),
  checks: [checkInput("serfHealth", { status: "passing" })],
});

function logWith(...commands) {
  const self = { ...SELF, commandVersion: 3, nonVoter: false, admitted: 1, publicKey: "" };
  const all = [{ kind: "registry-convert" }, OWN, { kind: "acl-index-keep" }, DATE, ...commands];
  return createCluster(self, "", all.map(encodeCommand)).first;
}

test("a cluster is blank until a client has written something, even if it was deleted again", () => {
  expect(isBlankCluster(logWith())).toBe(true);
  for (const command of [
    { kind: "kv-delete", key: utf8("gone") },
    { kind: "settings-set", name: "autopilot", text: "{}" },
    { kind: "session-destroy", id: "s" },
    { kind: "acl-policy-set", name: "p", description: "", rules: [] },
    registration(SERVER, { service: instanceInput("web", { origin: "agent" }) }),
    registration(SERVER, { checks: [checkInput("disk")] }),
    registration(nodeInput("b")),
  ])
    expect([command, isBlankCluster(logWith(command))]).toEqual([command, false]);
});

test("a compacted or empty log does not count as blank", () => {
  const log = logWith();
  expect(isBlankCluster({ ...log, entries: [] })).toBe(false);
  expect(isBlankCluster({ ...log, base: { ...log.base, index: 9 } })).toBe(false);
});
