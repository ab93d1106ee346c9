import { expect, test } from "bun:test";
import { createAuthority, issueForServer, newKey } from "../pki/index.ts";
import { createLogger, Metrics } from "../telemetry/index.ts";
import { createSystemClock } from "./system-clock.ts";
import { TlsFiles } from "./tls-files.ts";

async function material() {
  const { publicKey, privateKey } = newKey();
  const terms = { publicKey, now: Date.now(), lifetimeMs: 3_600_000 };
  return { ca: "", cert: await issueForServer(await createAuthority(), ["a"], terms), key: privateKey };
}

test("a port that cannot listen with a new certificate is tried again until it can", async () => {
  let current = await material();
  const lines: string[] = [];
  const { value: files } = TlsFiles.open({
    use: "peer",
    uses: [],
    paths: { caFile: "", certFile: "", keyFile: "" },
    automatic: () => current,
    clock: createSystemClock(),
    logger: createLogger({ level: "error", format: "text", now: Date.now, write: (line) => void lines.push(line) }),
    metrics: new Metrics(),
  });
  files.stop();
  let attempts = 0;
  files.onChange(() => {
    attempts += 1;
    if (attempts < 3) throw new Error("the address is gone");
  });
  current = await material();
  for (let polls = 0; polls < 5; polls += 1) await files.reload();
  expect([attempts, lines.length]).toEqual([3, 2]);
  expect(lines[0]).toContain("the address is gone");
});
