import { expect, test } from "bun:test";
import { hashSecret } from "../../../app/index.ts";
import { createKonsulFsm, encodeCommand, type Command } from "../../../fsm/index.ts";
import { tokenFields, tokenWith } from "./objects.ts";

test("a token shows its secret only if that is stored, and its real expiry time", () => {
  const fsm = createKonsulFsm();
  const apply = (command: Command) =>
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data: encodeCommand(command) });
  const token = { accessor: "a", description: "", policies: [] };
  apply({ kind: "acl-token-create", ...token, secretHash: hashSecret("right"), expiresAt: 1000 });
  const shown = (secret: string, mayShow = true) => {
    const detail = JSON.stringify({ secret, expirationTime: "" });
    apply({ kind: "acl-token-write", ...token, expiresAt: 0, detail });
    return tokenFields(fsm.acl, tokenWith(fsm.acl, "a"), mayShow);
  };
  expect(["right", "wrong", "", "<hidden>"].map((secret) => shown(secret)["SecretID"])).toEqual([
    "right",
    "<hidden>",
    "<hidden>",
    "<hidden>",
  ]);
  expect(shown("right", false)).toMatchObject({ SecretID: "<hidden>", ExpirationTime: "1970-01-01T00:00:01.000Z" });
});
