// Runs `konsul kv mirror` between in-process clusters.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../api/agent.ts";
import { asAdmin, type Site } from "../api/linked.ts";
import { reportLog, until } from "../until.ts";
import { startCommand } from "./command.ts";

const running = new Set<() => Promise<void>>();

/** A running mirror of `east`. `words` follow `kv mirror`. */
export function startMirror(words: string, url: string) {
  const child = startCommand(`kv mirror ${words} --from east`.split(" "), { url });
  let log = "";
  void (async () => {
    for await (const part of child.stderr.pipeThrough(new TextDecoderStream())) log += part;
  })();
  const forget = reportLog(`the mirror at ${url}`, () => log);
  const kill = async () => {
    running.delete(kill);
    child.kill("SIGKILL");
    await child.exited;
    forget();
  };
  running.add(kill);
  return { child, log: () => log, kill };
}

export async function killMirrors() {
  await Promise.all([...running].map(async (kill) => kill()));
}

/** Writes the keys in transactions; null deletes one. */
export async function write(site: Site, values: Record<string, string | null>) {
  const all = Object.entries(values).map(([key, value]) =>
    value === null ? { op: "delete", key } : { op: "set", key, value },
  );
  for (let at = 0; at < all.length; at += 128) {
    const { status, text } = await asAdmin(site, "POST /kv/txn", { operations: all.slice(at, at + 128) });
    if (status !== 200) throw new Error(text);
  }
}

/** The values under a prefix, by the rest of their keys. Undefined: they cannot be read. */
export async function valuesAt(site: Site, prefix: string, more = "") {
  const { entries } = (await asAdmin(site, `GET /kv/?limit=10000&prefix=${prefix}${more}`)).body;
  return entries && Object.fromEntries(entries.map(({ key, value }) => [key.slice(prefix.length), value]));
}

export async function untilValues(site: Site, prefix: string, equals: object) {
  await until(`${prefix} has the expected keys`, async () => valuesAt(site, prefix), { equals });
}

/** The files with the two tokens of the manual. */
export async function tokenFiles(east: Site, west: Site, [from, to]: readonly string[], service: string) {
  const fileOf = async (site: Site, template: string, name: string, more = {}) => {
    const templated_policies = [name, "konsul/mirror"].map((one) => ({ template, name: one }));
    const { body, text } = await asAdmin(site, "POST /acl/tokens", { templated_policies, ...more });
    if (body.secret === undefined) throw new Error(text);
    const file = join(temporaryFolder(), "token");
    writeFileSync(file, body.secret);
    return file;
  };
  return {
    source: await fileOf(east, "konsul/key-prefix-read", from),
    copy: await fileOf(west, "konsul/key-prefix", to, { service_identities: [{ name: service }] }),
  };
}
