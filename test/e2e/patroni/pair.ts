// Steps and probes for a pair of real Patroni members on the hosts of a runbook.
import { SQL } from "bun";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Block } from "../runbooks/pages.ts";

export const [PRIMARY, REPLICA] = ["10.0.1.20", "10.0.1.21"];
export const UNIT = join(import.meta.dir, "unit");

export function step(text: string, on = ""): Block {
  const own = text
    .replaceAll("/etc/patroni", "$MACHINE/etc/patroni")
    .replaceAll("systemctl restart patroni", `${UNIT} restart`);
  return { place: text, language: "sh", tags: new Map([["on", on]]), text: own };
}

export const waitFor = (condition: string, on = "") =>
  step(`until ${condition}; do [ $SECONDS -lt 120 ]; sleep 0.5; done`, on);
/** The running Patroni has completed several cycles in this role. */
export const settled = (role: string, on: string) =>
  waitFor(
    `ps -p $(cat $MACHINE/patroni/pid) > /dev/null || exit 1; [ "$(grep -c 'no action. I am .*${role}' $MACHINE/patroni/log)" -ge 3 ]`,
    on,
  );

/** Records the roles of both databases, whenever they change. */
export function sampleRoles(homes: readonly string[]) {
  const databases = homes.map(
    (home) =>
      new SQL({
        adapter: "postgres",
        path: join(home, ".s.PGSQL.5432"),
        username: "postgres",
        database: "postgres",
        max: 1,
      }),
  );
  const roleOf = async (database: SQL) =>
    database`select pg_is_in_recovery() as recovers`.then(
      ([{ recovers }]) => (recovers ? "replica" : "primary"),
      () => "down",
    );
  const roles: string[] = [];
  let [count, isStopped] = [0, false];
  const sampling = (async () => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the returned function sets it
    for (; !isStopped; count += 1) {
      const now = (await Promise.all(databases.map(roleOf))).join(" and ");
      if (now !== roles.at(-1)) roles.push(now);
      await Bun.sleep(50);
    }
    await Promise.all(databases.map(async (database) => database.close()));
  })();
  return async () => {
    isStopped = true;
    await sampling;
    process.stderr.write(`    figure: ${count} samples: ${roles.join(", then ")}\n`);
    return roles;
  };
}

/** PostgreSQL leaves the process group of its step. */
export function stopPostgres(home: string): void {
  const file = join(home, "data", "postmaster.pid");
  if (existsSync(file)) process.kill(Number.parseInt(readFileSync(file, "utf8"), 10), "SIGQUIT");
}
