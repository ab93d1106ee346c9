import { describe, expect, test } from "bun:test";
import { until } from "../../test/until.ts";
import { format } from "../base/index.ts";
import { RequestSender, type OutgoingRequest } from "./client/request-sender.ts";
import { messageFormat, type StreamMessage } from "./protocol/messages.ts";
import { RequestReceiver } from "./server/client-agents/request-receiver.ts";

/** A machine and its server, whose messages travel as bytes. */
function connect(fetch: (request: Request) => Response | Promise<Response>) {
  const log: StreamMessage[] = [];
  let isOpen = true;
  const carry = (to: () => { readonly onMessage: (message: StreamMessage) => void }) => (message: StreamMessage) => {
    if (!isOpen) return false;
    log.push(message);
    const bytes = format.encode(messageFormat, message);
    setImmediate(() => isOpen && to().onMessage(format.decode(messageFormat, bytes)));
    return true;
  };
  const asking: RequestSender = new RequestSender(carry(() => requests));
  const requests = new RequestReceiver({
    clock: { defer: (task: () => void) => void setImmediate(task) },
    send: carry(() => asking),
    fetch,
    stateIndex: () => 0,
    registryIndex: () => 7,
  });
  const close = () => {
    isOpen = false;
    asking.endAll("closed");
    requests.endAll();
  };
  return { asking, log, close };
}

const ask = (path: string, more: Partial<OutgoingRequest> = {}): OutgoingRequest => ({
  method: "GET",
  path,
  headers: [["x-a", "1"]],
  body: new Uint8Array(0),
  signal: new AbortController().signal,
  ...more,
});

/** `count` parts of 100,000 bytes each. */
const long = (count: number, given = { parts: 0 }) =>
  new ReadableStream<Uint8Array>({
    pull: (controller) => {
      if (given.parts === count) return controller.close();
      given.parts += 1;
      controller.enqueue(new Uint8Array(100_000).fill(given.parts));
    },
  });

describe("a request that a client agent forwards", () => {
  test("arrives as the client sent it, and its response comes back in one message", async () => {
    const { asking, log } = connect(async (request) => {
      const text = `${request.method} ${new URL(request.url).pathname} ${request.headers.get("x-a")} ${await request.text()}`;
      return new Response(text, { status: 201, headers: { "x-b": "2" } });
    });
    const outcome = await asking.forward(ask("/a%2Fb?c", { method: "PUT", body: Buffer.from("text") }));
    if (outcome.kind !== "answer") throw new Error(outcome.kind);
    expect([outcome.response.status, outcome.response.headers.get("x-b"), await outcome.response.text()]).toEqual([
      201,
      "2",
      "PUT /a%2Fb 1 text",
    ]);
    expect(log.map(({ kind }) => kind)).toEqual(["request", "answer"]);
  });

  test("may have a body and a response of any length: neither side sends more than the other reads", async () => {
    const given = { parts: 0 };
    const { asking } = connect(async (request) => {
      const { length } = await request.bytes();
      return new Response(long(200, given), { headers: { length: String(length) } });
    });
    const outcome = await asking.forward(ask("/", { method: "PUT", rest: long(70) }));
    if (outcome.kind !== "answer") throw new Error(outcome.kind);
    expect(outcome.response.headers.get("length")).toBe("7000000");
    await until("more parts are given", () => given.parts > 8);
    for (let turn = 0; turn < 100; turn += 1) await new Promise((resolve) => void setImmediate(resolve));
    expect(given.parts).toBeLessThan(20);
    const bytes = await outcome.response.bytes();
    expect(bytes.length).toBe(20_000_000);
    expect([bytes[0], bytes.at(-1)]).toEqual([1, 200]);
  });

  test("ends at the server when the client disconnects", async () => {
    let isAborted = false;
    const { asking } = connect(
      async ({ signal }) =>
        new Promise((resolve) =>
          signal.addEventListener("abort", () => {
            isAborted = true;
            resolve(new Response("late"));
          }),
        ),
    );
    const client = new AbortController();
    const asked = asking.forward(ask("/", { signal: client.signal }));
    await new Promise((resolve) => void setImmediate(resolve));
    client.abort();
    expect((await asked).kind).toBe("lost");
    await until("the request is aborted", () => isAborted);
  });

  test("is lost with the connection, and a response that had begun breaks off", async () => {
    const { asking, close } = connect(async (request) =>
      request.url.endsWith("/long") ? new Response(long(200)) : new Promise(() => undefined),
    );
    const [begun, waiting] = [asking.forward(ask("/long")), asking.forward(ask("/"))];
    const answer = await begun;
    if (answer.kind !== "answer") throw new Error(answer.kind);
    close();
    expect(await waiting).toEqual({ kind: "lost", reason: "closed" });
    expect(await answer.response.bytes().then(() => "", String)).toContain("closed");
    expect(await asking.forward(ask("/"))).toEqual({ kind: "not-sent" });
  });

  test("gets no whole response where the server's own breaks off", async () => {
    const begun = Promise.withResolvers();
    const broken = new ReadableStream({
      pull: async (controller) => {
        await begun.promise;
        controller.error(new Error("the disk failed"));
      },
    });
    const { asking } = connect(() => new Response(broken));
    const answer = await asking.forward(ask("/"));
    if (answer.kind !== "answer") throw new Error(answer.kind);
    begun.resolve();
    expect(await answer.response.text().then(() => "", String)).toContain("cut off");
  });
});
