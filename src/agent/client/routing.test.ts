import { expect, test } from "bun:test";
import { ApiError } from "../../app/index.ts";
import { RequestRouter } from "./routing.ts";

test("a write for a service of another machine is forwarded with its client's cancellation", async () => {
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
  await router.execute({ atClient: "local-or-server", handle }, {}, incoming);
  expect(aborted).toEqual([true]);
});
