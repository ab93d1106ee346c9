import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../../../test/requires.ts";

/** A minimal reproduction for Bun's maintainers, with `wrap` as the identity. The head takes 20 to 60 system calls. */
const serverWith = (wrap: string): string => `
  const wrap = ${wrap};
  const headers = { "content-type": "text/plain", a: "1", b: "2", c: "3" };
  const late = async () => {
    // In a slow process, the timer alone would be due before the request's turn has ended.
    await new Promise(setImmediate);
    await Bun.sleep(20);
    return new Response(new Uint8Array(20_000), { headers });
  };
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => wrap(late()) });
  await (await fetch(server.url)).bytes();
  await server.stop(true);`;

/** The sends of the whole process, of which one is the request. */
async function sendCountOf(script: string): Promise<number> {
  const command = ["strace", "-f", "-qq", "-e", "trace=sendto,sendmsg,writev", process.execPath, "-e", script];
  const child = Bun.spawn(command, { stderr: "pipe" });
  const [trace, code] = await Promise.all([child.stderr.text(), child.exited]);
  expect(code, trace).toBe(0);
  return trace.match(/\b(?:sendto|sendmsg|writev)\(/g)?.length ?? 0;
}

test.if(requires("strace"))(
  "the runtime still sends the head of a late response in pieces, or else delete late-responses.ts",
  async () => {
    expect(await sendCountOf(serverWith("(response) => response"))).toBeGreaterThan(15);
  },
);

test.if(requires("strace"))("a late response takes a few system calls", async () => {
  const imports = `
    import { LateResponses } from ${JSON.stringify(join(import.meta.dir, "late-responses.ts"))};
    import { measured } from ${JSON.stringify(join(import.meta.dir, "budget/response-size.ts"))};`;
  const wrap = `(response) =>
    new LateResponses({ defer: setImmediate }).inFewWrites("GET", response.then((one) => measured(one, 20_000)))`;
  expect(await sendCountOf(imports + serverWith(wrap))).toBeWithin(2, 5);
});
