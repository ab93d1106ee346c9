// Records which functions a command, a client agent and a server run, for the layout of the executable's bytecode. An
// older recording still works, with less gain: renew it before a release. Usage: bun scripts/record-order.ts
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { ORDER_FILES } from "./executable.ts";

/** Long enough for the periodic work to have run. */
const IDLE_MS = 12_000;

const root = join(import.meta.dir, "..");
const directory = mkdtempSync(join(tmpdir(), "konsul-order-"));
const konsul = join(directory, "konsul");
const [COMMAND, CLIENT, SERVER] = ORDER_FILES;

function freePort(): number {
  using listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => undefined } });
  return listener.port;
}

function start(orderFile: string, words: readonly string[]): Bun.Subprocess {
  const env = { ...process.env, BUN_BYTECODE_ORDER_OUT: join(directory, basename(orderFile)) };
  return Bun.spawn([konsul, ...words], { env, stdout: "ignore", stderr: "ignore" });
}

function agentFlags(name: string, port: number): readonly string[] {
  const flags = [`--node-name=${name}`, `--data-dir=${join(directory, name)}`, "--join-token=order"];
  return ["agent", ...flags, `--port=${port}`, `--dns-port=${freePort()}`];
}

await Bun.$`${process.execPath} ${join(root, "scripts/build.ts")} ${konsul}`;
const [peer, port] = [`127.0.0.1:${freePort()}`, freePort()];
const server = start(SERVER, [...agentFlags("server", freePort()), "--bootstrap", `--raft-bind-addr=${peer}`]);
const client = start(CLIENT, [...agentFlags("client", port), "--client", `--join=${peer}`]);
try {
  await Bun.sleep(IDLE_MS);
  const address = `--http-addr=127.0.0.1:${port}`;
  await Bun.$`${konsul} kv put key value ${address}`.quiet();
  if ((await start(COMMAND, ["kv", "get", "key", address]).exited) !== 0) throw new Error("konsul kv get failed");
} finally {
  // The client agent leaves through its server.
  client.kill();
  await client.exited;
  server.kill();
  await server.exited;
}
for (const file of ORDER_FILES) {
  // Version, functions and modules. The strings are nine tenths of a recording, and gain nothing measurable.
  const lines = readFileSync(join(directory, basename(file)), "utf8").match(/^[vFM].*\n/gm) ?? [];
  writeFileSync(join(root, file), lines.join(""));
}
rmSync(directory, { recursive: true });
