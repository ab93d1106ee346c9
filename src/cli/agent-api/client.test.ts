import { expect, test } from "bun:test";
import { ParsedArgs } from "../command.ts";
import { Client } from "./client.ts";

const WHOLE = "HTTP/1.1 200 OK\r\nX-Konsul-Index: 1\r\nContent-Length: 2\r\n\r\n{}";
const HALF = 'HTTP/1.1 200 OK\r\nX-Konsul-Index: 1\r\nContent-Length: 200\r\n\r\n{"a":';

/** Answers each request with the next of these texts, and breaks the connection behind all but the first. */
function breakingServer(answers: readonly string[]): {
  readonly client: Client;
  readonly asked: readonly string[];
  readonly stop: () => void;
} {
  const asked: string[] = [];
  const server = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      data(socket, bytes) {
        const [line = ""] = Buffer.from(bytes).toString("latin1").split("\r\n");
        if (line === "") return;
        socket.write(answers[asked.length] ?? "");
        asked.push(line);
        if (asked.length > 1) socket.end();
      },
    },
  });
  const flags = new Map([["http-addr", [`http://127.0.0.1:${server.port}`]]]);
  return { client: new Client(new ParsedArgs([], flags)), asked, stop: () => server.stop(true) };
}

async function failureOf(work: Promise<unknown>): Promise<string> {
  return work.then(String, String);
}

test("a write whose connection breaks is sent once, and not again behind the command's back", async () => {
  const { client, asked, stop } = breakingServer([WHOLE]);
  await client.request("PUT", "/kv/first", new Uint8Array(1));
  const second = client.request("PUT", "/kv/second?cas=0", new Uint8Array(1));
  expect(await failureOf(second)).toContain("may or may not have happened");
  expect(asked.map((line) => line.split(" ")[1])).toEqual(["/kv/first", "/kv/second?cas=0"]);
  stop();
});

test("a read, or a write with an idempotency key, is retried once if its connection closes without a response", async () => {
  const { client, asked, stop } = breakingServer([WHOLE, "", WHOLE, "", WHOLE, "", WHOLE]);
  await client.json("GET", "/first");
  expect((await client.attempt("GET", "/a")).status).toBe(200);
  expect((await client.request("GET", "/b")).status).toBe(200);
  expect((await client.write("PUT", "/kv/c", new Uint8Array(1))).status).toBe(200);
  expect(await failureOf(client.json("GET", "/d"))).toContain("closed before the response was complete");
  expect(asked.map((line) => line.split(" ")[1]).join(" ")).toBe("/first /a /a /b /b /kv/c /kv/c /d /d");
  stop();
});

test("a response that breaks off in its middle is the command's failure, and says that nothing is known", async () => {
  const { client, stop } = breakingServer([WHOLE, HALF, HALF, HALF]);
  await client.json("GET", "/first");
  const asks = [
    async () => client.json("PUT", "/kv/a", new Uint8Array(1)),
    async () => Array.fromAsync(client.download("/snapshot")),
    async () => client.upload("PUT", "/snapshot", new Blob(["x"])),
  ];
  const broke = /^CommandFailed: The connection to \S+ closed before the response was complete/;
  for (const ask of asks) expect(await failureOf(ask())).toMatch(broke);
  stop();
});

test("a download waits no longer than it was told to, for the response and for each part of it", async () => {
  for (const begun of ["", HALF]) {
    const server = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: { data: (socket) => void socket.write(begun) },
    });
    const flags = new Map([
      ["http-addr", [`http://127.0.0.1:${server.port}`]],
      ["timeout", ["100ms"]],
    ]);
    const client = new Client(new ParsedArgs([], flags));
    expect(await failureOf(Array.fromAsync(client.download("/snapshot")))).toContain("within 100 ms");
    server.stop(true);
  }
});

test("a write that the agent does once is repeated with the same key until its outcome is known", async () => {
  const asked: (string | null)[] = [];
  const answers = [
    agentJson({ error: "outcome_unknown", message: "It may or may not have happened" }, { status: 504 }),
    agentJson({ error: "no_leader", message: "It did not happen" }, { status: 503 }),
    agentJson({ modify_index: 7 }),
  ];
  const server = Bun.serve({
    port: 0,
    fetch: ({ headers }) => {
      asked.push(headers.get("idempotency-key"));
      return (
        answers[asked.length - 1] ?? agentJson({ error: "no_leader", message: "It did not happen" }, { status: 503 })
      );
    },
  });
  const clientFor = (timeout: string) =>
    new Client(
      new ParsedArgs(
        [],
        new Map([
          ["http-addr", [String(server.url)]],
          ["timeout", [timeout]],
        ]),
      ),
    );
  expect((await clientFor("30s").write("PUT", "/kv?key=a", "1")).status).toBe(200);
  expect([asked.length, new Set(asked).size]).toEqual([3, 1]);
  // A refusal of the second attempt says nothing about the first one.
  asked.length = 0;
  answers.splice(0, 3, agentJson({ error: "outcome_unknown" }, { status: 504 }));
  expect((await clientFor("1s").write("PUT", "/kv?key=a", "1")).status).toBe(504);
  await server.stop(true);
});

test("a response that ends with its connection is incomplete without its last bracket", async () => {
  const cut =
    'HTTP/1.1 200 OK\r\nX-Konsul-Index: 1\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n{"a":1,"b';
  const socket = { data: (one: Bun.Socket) => void one.end(cut) };
  const server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
  const client = new Client(new ParsedArgs([], new Map([["http-addr", [`http://127.0.0.1:${server.port}`]]])));
  expect(await failureOf(client.json("GET", "/a"))).toContain("closed before the response was complete");
  server.stop(true);
});

test("a download waits for a leader like any other request, and never begins again after its first part", async () => {
  const text = JSON.stringify({ error: "no_leader", message: "There is no leader" });
  const leaderless = `HTTP/1.1 503 Unavailable\r\nX-Konsul-Index: 1\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: ${text.length}\r\n\r\n${text}`;
  const { client, asked, stop } = breakingServer([leaderless, leaderless, WHOLE, HALF, WHOLE]);
  expect(Buffer.concat(await Array.fromAsync(client.download("/snapshot"))).toString()).toBe("{}");
  expect(await failureOf(Array.fromAsync(client.download("/snapshot")))).toContain("before the response was complete");
  expect(asked).toHaveLength(4);
  stop();
});

/** With a header by which the client tells an agent from a proxy. */
function agentJson(body: unknown, { status = 200 } = {}): Response {
  return Response.json(body, { status, headers: { "X-Konsul-Index": "1" } });
}
