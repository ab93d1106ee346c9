import { expect, mock, test } from "bun:test";
import { FilePolls } from "../../src/disk/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { startSecurityReport } from "../../src/agent/security-report.ts";

test("findings are read again only on request, and that request gets them", async () => {
  const [clock, findings] = [createManualClock(), mock(() => [])];
  const config = {
    implications: [],
    dns: { port: { value: 0 } },
    acl: {},
    tls: {},
    raft: { tls: {} },
    autoTls: { caKey: "" },
  };
  const report = startSecurityReport({
    config,
    clock,
    polls: new FilePolls(clock),
    logger: { warn: mock() },
    findings,
  });
  clock.advance(60_000);
  await new Promise(setImmediate);
  expect(findings).toHaveBeenCalledTimes(1);
  findings.mockReturnValue([{ code: "writable_file" }]);
  for (const one of [await report(), await report()]) expect(one.findings).toHaveLength(1);
  expect(findings).toHaveBeenCalledTimes(2);
});
