import { afterEach, expect, test } from "bun:test";
import { asAdmin, link, untilLink } from "../../api/linked.ts";
import { cleanUp, startAgent, temporaryFolder } from "../agent-process.ts";

afterEach(cleanUp);

const start = async (name: string) =>
  startAgent([`--data-dir=${temporaryFolder()}`, `--datacenter=${name}`], { KONSUL_DNS_PORT: "0" });

test("another cluster of the same name replaces a link only while that is down", async () => {
  const [hub, first, second] = [await start("hub"), await start("dc1"), await start("dc1")];
  await link(hub, first);
  for (const [inviter, name, invited] of [
    [hub, "dc1", second],
    [second, "hub", hub],
  ] as const) {
    const { invitation } = (await asAdmin(inviter, `POST /datacenters/${name}/invitation`)).body;
    expect(await asAdmin(invited, "POST /datacenters", { invitation })).toMatchObject({
      status: 409,
      body: { message: expect.stringContaining("konsul datacenter unlink dc1 in hub") },
    });
  }
  expect((await untilLink(hub, "dc1", "up")).addresses).toEqual([first.url]);

  await link(first, hub);
  await first.end("SIGKILL");
  await link(hub, second);
  expect((await untilLink(hub, "dc1", "up")).addresses).toEqual([second.url]);
});
