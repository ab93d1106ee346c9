// What a link transfers for names that are in use.
import { expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { askDns } from "../../released/dns.ts";
import { until } from "../../until.ts";
import { register, startTap } from "../cross-datacenter/tapped.ts";
import { asAdmin, link, startDatacenter } from "../linked.ts";

const [port] = freePorts(1);
const east = await startDatacenter("east", { "acl.enabled": true, "dns.port": port, "dns.permissions": "all" });
const west = await startDatacenter("west", { "acl.enabled": true });
const tap = await startTap(west.url);
await link(west, east, { addresses: [tap.url] });
await asAdmin(west, "POST /v1/query", { Name: "db", Service: { Service: "db" } });

test.each([
  ["web", "service", "/v1/health/service/web"],
  ["db", "query", "/v1/query/db"],
])("%s.%s is downloaded compressed, and then watched", async (service, kind, path) => {
  for (const node of ["a", "b", "c"]) await register(west, service, node);
  const count = async () => (await askDns({ name: `${service}.${kind}.west.consul`, type: "SRV" }, port)).answer.length;
  const sent = () => tap.seen.filter(({ url }) => url.startsWith(path));
  await until(
    "watches follow each other",
    async () => [
      await count(),
      ...sent()
        .slice(-2)
        .map(({ method }) => method),
    ],
    {
      equals: [3, "HEAD", "HEAD"],
    },
  );
  expect(sent()[0].headers["accept-encoding"]).toBe("gzip");
  const { url, headers } = sent().findLast((one) => one.url.includes("index="));
  const blocked = fetch(west.url + url.replace(/wait=\w+/, "wait=10m"), { method: "HEAD", headers });
  await register(west, service, "d");
  expect((await blocked).status).toBe(200);
  await until("the change shows", count, { equals: 4 });
});
