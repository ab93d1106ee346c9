import { expect, test } from "bun:test";
import { FlowState, type FlowOwner } from "./flow-state.ts";

const row = { secret: "the replicated secret", modifyIndex: 7 };
const OWNER = { method: { name: "company", row }, flow: "code", clientNonce: "of this client" } as FlowOwner;
const CONTENT = { expiresAt: 600_000, meta: { host: "läptop" }, detail: "http://localhost:8550/oidc/callback" };
const at = (ms: number) => ({ wall: () => ms });
const valuesOf = ({ codeVerifier, nonce, accessor }: FlowState) => [codeVerifier, nonce, accessor];

test("a server that has only the auth method continues a login, until it expires", () => {
  const state = new FlowState(OWNER, CONTENT);
  const opened = FlowState.open(at(600_000), structuredClone(OWNER), state.seal());
  expect([opened.content, valuesOf(opened)]).toEqual([CONTENT, valuesOf(state)]);
  expect(state.accessor).toMatch(/^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-8[\da-f]{3}-[\da-f]{12}$/);
  expect(() => FlowState.open(at(601_000), OWNER, state.seal())).toThrow(
    "expired at 1970-01-01T00:10:00Z, and this server's time is 1970-01-01T00:10:01Z",
  );
});

test("no two logins share a value, and the state shows nothing", () => {
  const states = [new FlowState(OWNER, CONTENT), new FlowState(OWNER, CONTENT)];
  expect(new Set(states.flatMap(valuesOf)).size).toBe(6);
  expect(Buffer.from(states[0].seal(), "base64url").toString("latin1")).not.toContain("localhost");
});

test("a state is rejected after any change, and for any other client, flow or auth method", () => {
  const sealed = new FlowState(OWNER, CONTENT).seal();
  const bytes = Buffer.from(sealed, "base64url");
  for (const [index, byte] of bytes.entries()) {
    for (const changed of [bytes.with(index, byte ^ 1), bytes.subarray(0, index)])
      expect(() => FlowState.open(at(0), OWNER, Buffer.from(changed).toString("base64url"))).toThrow("not started by");
  }
  for (const other of [
    { clientNonce: "" },
    { clientNonce: "of another client" },
    { flow: "device" },
    { method: { name: "other", row } },
    { method: { name: "company", row: { ...row, secret: "of a namesake" } } },
  ])
    expect(() => FlowState.open(at(0), { ...OWNER, ...other }, sealed)).toThrow("not started by this client");
  const updated = { ...OWNER, method: { name: "company", row: { ...row, modifyIndex: 8 } } };
  expect(() => FlowState.open(at(0), updated, sealed)).toThrow("was changed during the login");
});
