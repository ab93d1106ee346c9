// What the client's locks do to their keys, and what waiting for them costs.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { run } from "../../src/cli/run.ts";
import { Konsul } from "../../src/client/package.ts";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { captured } from "../cli/in-process.ts";
import { until } from "../until.ts";

const FLAGS = "18446744073709551615";
const VALUE_BYTES_MAX = 512 * 1024;
let agent: TestAgent;

beforeAll(async () => {
  agent = await startAgent();
});
afterAll(stopAgents);

async function dataOf(key: string) {
  const { text, body } = await agent.call(`GET /kv/${key}`);
  return [body.value ?? body.value_base64, /"flags":(\d+)/.exec(text)?.[1], body.ttl];
}

describe("a lock of the library", () => {
  const connect = (through = fetch, token?: string, url = agent.url) =>
    new Konsul({ addresses: [url], timeout: "60s", fetch: through, token, onError: () => {} });

  test("work that outlasts close fails, and work that ends before keeps its result", async () => {
    const patient = connect();
    expect(await patient.withLock("closed/soon", {}, () => (void patient.close(), "done"))).toBe("done");

    // The time limit of close is also that of each request, which a busy machine can miss.
    const outcome = async () => {
      await using konsul = new Konsul({ addresses: [agent.url], timeout: "1s", onError: () => {} });
      const held = konsul.withLock(`closed/${crypto.randomUUID()}`, { ttl: "1m" }, async () => konsul.close());
      return await held.then(() => "resolved").catch(({ code }) => code);
    };
    const isDecided = (code: string) => ["resolved", "lock_lost"].includes(code);
    expect(await until("the work has run", outcome, { is: isDecided })).toBe("lock_lost");
  });

  test("a lock keeps the value, flags and TTL of its key: when it is acquired, released and lost", async () => {
    await using konsul = connect();
    const lose = async (key: string, signal: AbortSignal) => {
      await agent.call(`DELETE /sessions/${(await konsul.kv.get(key))?.session}`);
      await until("the loss is noticed", () => signal.aborted);
    };
    for (const method of ["withLock", "lead"] as const)
      for (const end of method === "lead" ? ["release"] : ["release", "loss"])
        for (const ttl of ["", "&ttl=1h"]) {
          const key = `${method}/${end}/${ttl.length}`;
          await agent.call(`PUT /kv/${key}?flags=${FLAGS}${ttl}`, new Uint8Array([255, 0]));
          const seen = [await dataOf(key)];
          let expires: unknown;
          const held = konsul[method](key, { ttl: "1m" }, async ({ signal }) => {
            seen.push(await dataOf(key));
            await agent.call(`PUT /kv/${key}?flags=7${ttl}`, "150");
            seen.push(await dataOf(key));
            expires = (await agent.call(`GET /kv/${key}`)).body.expires;
            if (end === "loss") await lose(key, signal);
          });
          expect(await held.catch(({ code }) => code)).toBe(end === "loss" ? "lock_lost" : undefined);
          expect([key, seen[1], await dataOf(key)]).toEqual([key, seen[0], seen[2]]);
          expect((await agent.call(`GET /kv/${key}`)).body.expires).toBe(expires);
          expect(await konsul.withLock(key, { wait: "0s" }, () => "free").catch(({ code }) => code)).toBe(
            end === "loss" ? "lock_held" : "free",
          );
        }
  });

  test("the expiry of a held key lets nobody in before the lock delay", async () => {
    await using konsul = connect();
    const key = "expiring";
    const { id } = (await agent.call("POST /sessions", { ttl: "1h", lock_delay: "60s" })).body;
    await agent.call(`PUT /kv/${key}?acquire=${id}`, "");
    await agent.call(`PUT /kv/${key}?ttl=1s`, "v");
    await until("the key expires", async () => (await konsul.kv.get(key)) === undefined);
    expect(await konsul.withLock(key, { wait: "0s" }, () => "free").catch(({ code }) => code)).toBe("lock_held");
  });

  test("a value replaces only the value, and a write under the lock outlasts it", async () => {
    await using konsul = connect();
    const key = "value";
    await agent.call(`PUT /kv/${key}?flags=7`, "old");
    await konsul.withLock(key, { value: "me" }, async () => {
      expect(await dataOf(key)).toEqual(["me", "7", undefined]);
      await konsul.kv.put(key, "written");
    });
    expect((await konsul.kv.get(key))?.value).toBe("written");
  });

  test("a write right before any request of a lock is not undone", async () => {
    const key = "raced";
    let [count, isUndone] = [0, false];
    await using konsul = connect(async (url, init) => {
      if (init.method !== "PUT" || url.includes("/sessions")) return fetch(url, init);
      if (Math.random() < 0.4 || count === 0) await agent.call(`PUT /kv/${key}`, String((count += 1)));
      const response = await fetch(url, init);
      isUndone ||= (await dataOf(key))[0] !== String(count);
      return response;
    });
    for (let round = 0; round < 15; round += 1) await konsul.withLock(key, { lockDelay: "0s" }, () => {});
    expect(isUndone).toBe(false);
  });

  test("deleteKey removes the key, but never the lock of the next holder", async () => {
    await using konsul = connect();
    const key = "deleted";
    await konsul.withLock(key, { value: "me", deleteKey: true }, async () => konsul.kv.put(key, "1"));
    expect(await konsul.kv.get(key)).toBeUndefined();
    const { id } = (await agent.call("POST /sessions", { ttl: "1h" })).body;
    const takeOver = async () => {
      await konsul.kv.delete(key);
      await agent.call(`PUT /kv/${key}?acquire=${id}`, "next");
    };
    await konsul.withLock(key, { deleteKey: true }, takeOver).catch(() => {});
    expect(await konsul.leader(key)).toBe("next");
  });

  test("the documented permissions suffice, reading is optional, and a lock delay is waited for", async () => {
    const secured = await startAgent({ "acl.enabled": true });
    const root = (await secured.call("POST /acl/bootstrap")).body.secret;
    const cli = async (...words: string[]) =>
      (await captured(async () => run([...words, "--http-addr", secured.url, "--token", root])))[1].trim();
    await cli("acl", "policy", "set", "p", "--rule", "kv:exact:k:read,write", "--rule", "session:write");
    await using konsul = connect(fetch, await cli("acl", "token", "create", "--policy", "p"), secured.url);
    const session = await cli("session", "create", "--ttl", "1h", "--lock-delay", "1s");
    await cli("kv", "put", "k", "kept", "--acquire", session);
    await cli("session", "delete", session);
    expect(await konsul.withLock("k", {}, async () => konsul.leader("k"))).toBe("kept");
    expect(await konsul.withLock("k", { wait: "0s" }, () => "free")).toBe("free");
    await cli("acl", "policy", "set", "w", "--rule", "kv:exact:k:write", "--rule", "session:write");
    await using blind = connect(fetch, await cli("acl", "token", "create", "--policy", "w"), secured.url);
    for (const value of ["first", "second"])
      expect(await blind.withLock("k", { wait: "0s", value }, async () => konsul.leader("k"))).toBe(value);
    expect(await blind.withLock("other", {}, () => {}).catch(({ code }) => code)).toBe("permission_denied");
  });

  test("a key with the largest value can be locked", async () => {
    await using konsul = connect();
    const [key, value] = [`large`, "x".repeat(VALUE_BYTES_MAX)];
    await konsul.kv.put(key, value);
    await konsul.withLock(key, {}, () => {});
    expect((await konsul.kv.get(key))?.value === value).toBe(true);
  });
});

test("a key that only the lock needed goes with its release, and any other stays", async () => {
  await using konsul = new Konsul({ addresses: [agent.url], timeout: "60s" });
  await konsul.kv.put("keys/empty", "");
  for (const key of ["keys/empty", "keys/unused"]) await konsul.withLock(key, {}, () => {});
  await konsul.withLock("keys/value", { value: "me" }, () => {});
  await konsul.withLock("keys/written", {}, async () => konsul.kv.put("keys/written", ""));
  expect(await Array.fromAsync(konsul.kv.keys({ prefix: "keys/" }))).toEqual([
    "keys/empty",
    "keys/value",
    "keys/written",
  ]);
});

test("the parameters of a lock that keeps its key are rejected where they would be ignored", async () => {
  const wrong = {
    "preserve=all": "preserve",
    "acquire=s&preserve=value": "preserve",
    "release=s&preserve=metadata": "preserve",
    "release=s&delete_unused": "preserve",
    "acquire=s&preserve=all&delete_unused": "delete_unused",
    "acquire=s&preserve=all&flags=1": "flags",
    "release=s&preserve=all": "value",
  };
  for (const [query, field] of Object.entries(wrong))
    expect([query, (await agent.call(`PUT /kv/wrong?${query}`, "v")).body.field]).toEqual([query, field]);
});
