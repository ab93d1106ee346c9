import { expect, test } from "bun:test";
import { join } from "node:path";
import { requires } from "../../../test/requires.ts";

const SCRIPT = `
  import { withProgress } from ${JSON.stringify(join(import.meta.dir, "progress.ts"))};
  await withProgress(() => "half of it", async () => Bun.sleep(400));
  process.stderr.write("done");
`;

test.if(requires("script"))("progress is shown on a terminal only, and is gone at its end", () => {
  const command = [process.execPath, "-e", SCRIPT];
  expect(Bun.spawnSync(command).stderr.toString()).toBe("done");
  const quoted = command.map((word) => `'${word}'`).join(" ");
  const shown = Bun.spawnSync(["script", "-qec", quoted, "/dev/null"], { env: { ...process.env, TERM: "xterm" } });
  expect(shown.stdout.toString()).toMatch(/half of it \(\d+ s\)\r.\[Kdone$/);
});
