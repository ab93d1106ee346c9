import { afterEach, expect, test } from "bun:test";
import { S3_SERVER, startS3Server } from "../../contracts/s3-server.ts";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { must, Site } from "./site.ts";

afterEach(cleanUp);

test.if(requires(S3_SERVER))("the data comes back from an S3 server with a private CA", async () => {
  const s3 = await startS3Server({ hasTls: true });
  const site = await Site.create(3, ["--backup-interval=200ms", ...s3.newFlags()]);
  const index = await site.untilShipped(await site.fill(500));
  await site.destroy();
  await site.start();
  await site.untilReady();
  expect(await site.keyCount()).toBe(501);
  expect((await must(site.urls[0], "PUT /kv/next", "v")).modify_index).toBeGreaterThan(index);
  expect(site.timelines()).toEqual([]);
  await s3.stop();
});
