import { expect, test } from "bun:test";
import { join } from "node:path";
import { sizeText } from "./progress.ts";

const SCRIPT = `
  import { withProgress } from ${JSON.stringify(join(import.meta.dir, "progress.ts"))};
  await withProgress(() => "half of it", async () => Bun.sleep(400));
  process.stderr.write("done");
`;

test("progress is shown on a terminal only, and is gone at its end", () => {
  const command = [process.execPath, "-e", SCRIPT];
  expect(Bun.spawnSync(command).stderr.toString()).toBe("done");
  if (Bun.which("script") === null) return;
  const quoted = command.map((word) => `'${word}'`).join(" ");
  const shown = Bun.spawnSync(["script", "-qec", quoted, "/dev/null"], { env: { ...process.env, TERM: "xterm" } });
  expect(shown.stdout.toString()).toMatch(/half of it \(\d+ s\)\r.\[Kdone$/);
});

test("a size is shown in the unit that users would choose", () => {
  expect([0, 999, 1500, 2_200_174_890].map(sizeText)).toEqual(["0 bytes", "999 bytes", "1.5 kB", "2.2 GB"]);
});
