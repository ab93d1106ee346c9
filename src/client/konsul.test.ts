import { afterEach, expect, test } from "bun:test";
import { Konsul } from "./konsul.ts";

const original = { ...process.env };

afterEach(() => {
  for (const name of ["KONSUL_CA_CERT", "KONSUL_HTTP_ADDR"]) {
    if (original[name] === undefined) delete process.env[name];
    else process.env[name] = original[name];
  }
});

/** The origin to which a client sends its first write. The request goes no further than the mock. */
async function originOf(addresses?: readonly string[]) {
  const origins: string[] = [];
  await using konsul = new Konsul({
    addresses,
    fetch: async (url) => {
      origins.push(new URL(url).origin);
      return Response.json({ error: "bad_request", message: "mock" }, { status: 400 });
    },
  });
  await konsul.kv.put("a", "b").catch(() => {});
  return origins[0];
}

test.each([
  ["ca.pem", "127.0.0.2:8888", "https://127.0.0.2:8888"],
  ["ca.pem", "127.0.0.2", "https://127.0.0.2:8888"],
  ["ca.pem", "http://127.0.0.2:8888", "http://127.0.0.2:8888"],
  ["ca.pem", "", "http://127.0.0.1:8888"],
  ["", "127.0.0.2:8888", "http://127.0.0.2:8888"],
])("with KONSUL_CA_CERT=%p, the address %p means %s", async (ca, address, origin) => {
  Object.assign(process.env, { KONSUL_CA_CERT: ca, KONSUL_HTTP_ADDR: address });
  expect(await originOf()).toBe(origin);
  if (address !== "") expect(await originOf([address])).toBe(origin);
});

test("a failed verification says how to trust a CA", async () => {
  const cause = Object.assign(new Error("mock"), { code: "UNABLE_TO_VERIFY_LEAF_SIGNATURE" });
  await using konsul = new Konsul({
    addresses: ["https://127.0.0.2"],
    timeout: "1s",
    fetch: async () => Promise.reject(cause),
  });
  expect(await konsul.kv.get("a").catch(String)).toContain("NODE_EXTRA_CA_CERTS");
});
