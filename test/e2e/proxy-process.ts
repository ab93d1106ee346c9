// nginx and HAProxy as real processes, which `cleanUp` ends.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../until.ts";
import { temporaryFolder, tracked } from "./agent-process.ts";

/** `site` is the content of the `http` block, like a file in `conf.d`. */
export async function startNginx(site: string, port: number): Promise<void> {
  const folder = temporaryFolder();
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${folder};`);
  const main = `daemon off; master_process off; pid ${folder}/pid; events {}`;
  await start(["nginx", "-e", "stderr", "-c"], `${main} http { access_log off; ${paths.join(" ")}\n${site}\n}`, port);
}

export async function startHaproxy(configuration: string, port: number): Promise<void> {
  await start(["haproxy", "-db", "-f"], configuration, port);
}

async function start(command: readonly string[], configuration: string, port: number): Promise<void> {
  const folder = temporaryFolder();
  const file = join(folder, "proxy.conf");
  const log = Bun.file(join(folder, "proxy.log"));
  writeFileSync(file, `${configuration}\n`);
  const child = tracked(Bun.spawn([...command, file], { stderr: log }));
  const connect = async () => Bun.connect({ hostname: "127.0.0.1", port, socket: { data: () => undefined } });
  const socket = await until(`${command[0]} listens`, async () => {
    if (child.exitCode !== null) throw new Error(await log.text());
    return connect().catch(() => undefined);
  });
  socket.end();
}
