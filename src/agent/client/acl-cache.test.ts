import { expect, test } from "bun:test";
import { aclStateFor } from "../protocol/acl-state.ts";
import { AclCache } from "./acl-cache.ts";

test.each([true, false])(
  "a response that is overtaken by an ACL change still says whether the token is known without servers: %p",
  async (exists) => {
    let isThere = !exists;
    let calls = 0;
    const acl = { identify: () => (isThere ? { accessor: "a" } : undefined), rowsFor: () => [] };
    const server = {
      call: async (_, secretHash) => {
        calls += 1;
        cache.invalidate();
        return { kind: "answer", body: aclStateFor(acl, secretHash) };
      },
    };
    const link = { server };
    const cache = new AclCache({ states: [], link });
    link.server = { call: async (_, secretHash) => ({ kind: "answer", body: aclStateFor(acl, secretHash) }) };
    expect(await cache.resolve("hash")).toBe(!exists);
    cache.invalidate();
    [isThere, link.server] = [exists, server];
    expect([await cache.resolve("hash"), await cache.resolve("hash"), calls]).toEqual([exists, exists, 2]);
    link.server = undefined;
    expect(await cache.resolve("hash")).toBe(exists);
  },
);

test.each([true, false])(
  "a late response does not replace a newer one, in which the token exists: %p",
  async (exists) => {
    const pending = [];
    const link = { server: { call: async () => new Promise((resolve) => pending.push(resolve)) } };
    const respond = (at, isThere) => {
      const acl = { identify: () => (isThere ? { accessor: "a" } : undefined), rowsFor: () => [] };
      pending[at]({ kind: "answer", body: aclStateFor(acl, Buffer.from("hash")) });
    };
    const cache = new AclCache({ states: [], link });
    const older = cache.resolve("hash");
    cache.invalidate();
    const newer = cache.resolve("hash");
    respond(1, exists);
    expect(await newer).toBe(exists);
    respond(0, !exists);
    link.server = undefined;
    expect([await older, await cache.resolve("hash")]).toEqual([exists, exists]);
  },
);
