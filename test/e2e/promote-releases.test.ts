// This build's CLI promotes a prefix at a server of each earlier release.
import { afterEach, expect, test } from "bun:test";
import { call } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { cleanUp, konsul, startAgent } from "./agent-process.ts";
import { buildReleased, RELEASE_HISTORY, RELEASES } from "./released-build.ts";

afterEach(cleanUp);

test.if(requires(RELEASE_HISTORY)).each([...RELEASES])(
  "at a server of $version, a promotion makes no key with a TTL permanent",
  async (release) => {
    const { url } = await startAgent(["--dev"], {}, { isReadyAwaited: true, executable: buildReleased(release) });
    await call(url, "PUT /kv/staging/lease?ttl=1h", "1");
    const index = (await call(url, "PUT /kv/staging/port", "80")).body.modify_index;
    await call(url, "PUT /kv/staging/port", "81");
    const promote = async (target, ...flags) => {
      const ran = await konsul(["kv", "sync", "--from-keys", "staging", target, "--yes", ...flags], { url });
      const { entries } = (await call(url, `GET /kv/?prefix=${target}/`)).body;
      return { ...ran, written: entries.map(({ key, value }) => `${key}=${value}`) };
    };
    expect(await promote("past", `--source-at=${index}`)).toMatchObject(
      Bun.semver.satisfies(release.version, ">=2.2.0")
        ? { code: 0, written: ["past/port=80"] }
        : { code: 1, written: [], problems: expect.stringContaining("servers before 2.2.0") },
    );
    expect(await promote("now")).toMatchObject({ code: 0, written: ["now/port=81"] });
  },
  900_000,
);
