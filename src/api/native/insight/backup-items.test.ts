import { expect, test } from "bun:test";
import { withBackupItems } from "./backup-items.ts";

const HEALTHY = { verdict: { level: "ok", title: "dc1 is healthy" }, items: [] };
const labelOf = (id) => `${id} (host-${id})`;
const problem = (kind, server, since = null) => ({ kind, server, message: "Access denied", since });

test("a problem of several servers is listed once, also when the leader has listed it", () => {
  const problems = [problem("probe", "b", "2026-01-02T00:00:00Z"), problem("probe", "a", "2026-01-01T00:00:00Z")];
  const backup = { state: "ok", problems };
  expect(withBackupItems(withBackupItems(HEALTHY, backup, labelOf), backup, labelOf)).toMatchObject({
    verdict: HEALTHY.verdict,
    items: [
      {
        title: "The backup store cannot be used on a (host-a), b (host-b)",
        since: "2026-01-01T00:00:00Z",
        level: "warning",
      },
    ],
  });
});

test("a failing backup replaces a healthy headline and no other, and comes before warnings", () => {
  const backup = { state: "failing", problems: [problem("upload", "a")] };
  expect(withBackupItems(HEALTHY, backup, labelOf).verdict).toMatchObject({
    level: "warning",
    short: "Backup failing",
  });
  const down = { verdict: { level: "critical", title: "web is down" }, items: [{ kind: "service", level: "warning" }] };
  expect(withBackupItems(down, backup, labelOf)).toMatchObject({
    verdict: down.verdict,
    items: [{ kind: "backup_upload", level: "critical", text: "Access denied." }, { kind: "service" }],
  });
});
