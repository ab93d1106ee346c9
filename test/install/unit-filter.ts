import { chownSync, copyFileSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KONSUL, temporaryFolder } from "../e2e/agent-process.ts";

const UNIT = readFileSync(join(import.meta.dir, "..", "..", "deploy", "systemd", "konsul.service"), "utf8");
const FAMILIES = { AF_UNIX: 1, AF_INET: 2, AF_INET6: 10, AF_NETLINK: 16 };

const NOBODY = 65534;

const libraries = Bun.spawnSync(["sh", "-c", "ls /usr/lib/*/libseccomp.so.2 /lib/*/libseccomp.so.2 2> /dev/null"]);

export const FILTER_NEEDS = ["systemd-analyze", ["libseccomp", libraries.stdout.length > 0]] as const;

/** Scripts that run the executable under the unit's filter, by both of its names, and a directory for its data. */
export function confinedExecutables() {
  const folder = temporaryFolder();
  if (process.getuid?.() === 0) chownSync(folder, NOBODY, NOBODY);
  // The unit's user may not be able to reach the clone.
  copyFileSync(KONSUL, join(folder, "konsul"));
  symlinkSync("konsul", join(folder, "consul"));
  const launcher = [process.execPath, join(import.meta.dir, "confined.ts"), allowedCalls(), allowedFamilies()];
  const [konsul, consul] = ["konsul", "consul"].map((name) => {
    const line = [...launcher, join(folder, name)].map((word) => Bun.$.escape(word)).join(" ");
    writeFileSync(join(folder, `confined-${name}`), `#!/bin/sh\nexec ${line} "$@"\n`, { mode: 0o755 });
    return join(folder, `confined-${name}`);
  });
  return { folder, konsul, consul };
}

const valuesOf = (name) => [...UNIT.matchAll(new RegExp(`^${name}=(.*)$`, "gm"))].map((match) => match[1] ?? "");

/** Names of system calls; one with @ is a group. */
function callsIn(words) {
  return words.flatMap((word) => {
    if (!word.startsWith("@")) return [word];
    const listed = Bun.spawnSync(["systemd-analyze", "syscall-filter", word]).stdout.toString();
    const lines = listed.split("\n").map((line) => line.trim());
    return callsIn(lines.slice(1).filter((line) => line !== "" && !line.startsWith("#")));
  });
}

/** The system calls that the unit allows, as systemd.exec(5) reads `SystemCallFilter`. */
function allowedCalls() {
  // systemd itself needs these to start the process.
  const allowed = new Set(callsIn(["@default"]));
  for (const value of valuesOf("SystemCallFilter")) {
    const calls = callsIn(value.replace("~", "").split(" "));
    if (value.startsWith("~")) for (const call of calls) allowed.delete(call);
    else for (const call of calls) allowed.add(call);
  }
  return [...allowed];
}

function allowedFamilies() {
  return valuesOf("RestrictAddressFamilies")
    .join(" ")
    .split(" ")
    .map((name) => FAMILIES[name]);
}
