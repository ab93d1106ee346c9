import { expect, test } from "bun:test";
import { createKonsulFsm, encodeCommand, OutputGate } from "../../../fsm/index.ts";
import { SharedLists, type ReadOptions } from "../../../replica/index.ts";
import { Query } from "../query.ts";
import type { Call } from "../route.ts";
import { getToken, listTokens } from "./tokens.ts";

const respond = { json: (body: unknown) => Response.json(body), bytes: (body) => new Response(body) };

test("a consistent read of tokens waits for the leader's state, so that an update based on it restores no old permissions", async () => {
  const fsm = createKonsulFsm();
  const token = { accessor: "a", secretHash: "0".repeat(64), description: "", policies: [], expiresAt: 0 };
  const prepareRead = async ({ isConsistent }: ReadOptions): Promise<undefined> => {
    const data = encodeCommand({ kind: "acl-token-create", ...token });
    if (isConsistent) fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data });
    return Promise.resolve(undefined);
  };
  const lists = new SharedLists(fsm, { now: () => 0, defer: setImmediate });
  const context = { access: { isEnabled: true }, replica: { fsm, prepareRead, lists } };
  const callOf = (rawName: string): Call => ({
    request: new Request("http://localhost/"),
    respond,
    rawName,
    caller: { sharedGate: OutputGate.OPEN },
  });
  const list = async (query: string): Promise<unknown> =>
    (await listTokens(context, callOf(""), new Query(new URL(`http://localhost/${query}`)))).json();
  expect(await list("")).toEqual({ tokens: [], total: 0 });
  const response = await getToken(context, callOf("a"), new Query(new URL("http://localhost/?consistent")));
  expect(await response.json()).toMatchObject({ accessor_id: "a" });
  expect(await list("?consistent")).toMatchObject({ tokens: [{ accessor_id: "a" }] });
});
