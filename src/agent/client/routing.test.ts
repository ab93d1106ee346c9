import { expect, test } from "bun:test";
import { ApiError } from "../../app/index.ts";
import { RequestRouter } from "./routing.ts";

test("a write for a migrated copy is forwarded with its client's cancellation", async () => {
  const aborted: boolean[] = [];
  const forward = async ({ signal }) => {
    aborted.push(signal.aborted);
    return { kind: "answer", index: 1, response: new Response() };
  };
  const router = new RequestRouter({
    clock: { now: () => 0 },
    link: { serverUntil: async () => ({ requests: { forward } }), watch: () => () => undefined },
    cache: { isReady: true },
    access: { isEnabled: false },
    services: { parts: {} },
  });
  const handle = async () => Promise.reject(new ApiError("not_found", "It is not registered here"));
  const url = new URL("http://m/deregister/web?id=web-1");
  const request = new Request(url.href, { method: "DELETE", signal: AbortSignal.abort() });
  const incoming = { request, url, effect: "write", requestId: "1", caller: { open: () => undefined } };
  const context = { replica: { fsm: { registry: { copiesFrom: () => [{}] } } }, ownNodeName: () => "m" };
  await router.execute({ atClient: "local-or-copy", handle }, context, incoming);
  expect(aborted).toEqual([true]);
});
