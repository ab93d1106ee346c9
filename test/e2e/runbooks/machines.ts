import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KONSUL, temporaryFolder } from "../agent-process.ts";

const TOP = join(import.meta.dir, "..", "..", "..");
/** Replace the commands that need root, other hosts or a cloud: systemctl, ssh, scp, chown and aws. */
const STAND_INS = join(import.meta.dir, "stand-ins");
const OWN_DIRECTORIES = ["/etc/konsul", "/var/lib/konsul", "/usr/local/bin"];
/** A script instead of a link, so that steps which copy the executable copy a few bytes. */
const EXECUTABLE = `#!/bin/sh\nexec ${JSON.stringify(KONSUL)} "$@"\n`;

/**
 * The machines of a runbook, all of them this one. `10.0.1.N` and `127.0.0.N` become addresses of the loopback network.
 * A machine is named by its address, or by "" for the reader's own. Each has its own 127.0.0.1, exported variables and
 * `OWN_DIRECTORIES`; they share the working directory.
 */
export class Machines {
  readonly folder = temporaryFolder();
  readonly #net: string;
  /** Holds the 127.0.0.1 of each named machine. */
  readonly #localNet: string;

  /** @param addresses of all machines that the runbook uses */
  constructor(number: number, addresses: readonly string[]) {
    const third = (Math.floor(process.pid / 128) + number) % 256;
    this.#net = `127.${64 + (process.pid % 128)}.${third}.`;
    this.#localNet = `127.${192 + (process.pid % 63)}.${third}.`;
    mkdirSync(join(this.folder, "scripts"));
    symlinkSync(KONSUL, join(this.folder, "scripts", "konsul"));
    for (const on of new Set(["", ...addresses])) {
      for (const directory of ["etc/konsul", "var/lib", "usr/local/bin"])
        mkdirSync(join(this.#root(on), directory), { recursive: true });
      writeFileSync(join(this.#root(on), "usr/local/bin/konsul"), EXECUTABLE, { mode: 0o755 });
      symlinkSync(
        join(TOP, "scripts/rolling-upgrade.sh"),
        join(this.#root(on), "usr/local/bin/konsul-rolling-upgrade"),
      );
      writeFileSync(this.variablesFile(on), "");
    }
  }

  /** The page's text for the machine with this address. */
  text(text: string, on: string): string {
    // A certificate for another machine names that machine's 127.0.0.1.
    const named = text.replaceAll(
      /--host (\$host|10\.0\.1\.\d+) --host 127\.0\.0\.1\b/g,
      (_, host: string) =>
        `--host ${host} --host ${this.#localNet}${host === "$host" ? "${host##*.}" : lastNumberOf(host)}`,
    );
    const own = OWN_DIRECTORIES.reduce((all, path) => all.replaceAll(path, join(this.#root(on), path)), named);
    const local = on === "" ? own : own.replaceAll(/127\.0\.0\.1\b/g, this.#localNet + lastNumberOf(on));
    return local.replaceAll("10.0.1.", this.#net).replaceAll("127.0.0.", this.#net);
  }

  variablesFile(on: string): string {
    return join(this.#root(on), "variables");
  }

  /** A variable that the steps on the reader's machine have exported. */
  variable(name: string): string | undefined {
    return new RegExp(`^declare -x ${name}="(.*)"$`, "m").exec(readFileSync(this.variablesFile(""), "utf8"))?.[1];
  }

  /** The last lines that agents started by systemctl have logged. */
  journals(addresses: readonly string[]): string {
    const files = addresses.map((on) => ({ on, file: join(this.#root(on), "journal") }));
    return files
      .filter(({ file }) => existsSync(file))
      .map(({ on, file }) => `\n${on} logged:\n${readFileSync(file, "utf8").split("\n").slice(-8).join("\n")}`)
      .join("");
  }

  environment(on: string): Record<string, string> {
    // The defaults of agents and commands.
    const standard = this.text("127.0.0.1", on);
    return {
      PATH: `${join(this.#root(on), "usr/local/bin")}:${STAND_INS}:${process.env["PATH"] ?? ""}`,
      HOME: this.folder,
      MACHINE: this.#root(on),
      ADDRESS: this.text(on, ""),
      KONSUL_HOST: standard,
      KONSUL_HTTP_ADDR: `http://${standard}:8888`,
      KONSUL_LIMITS_DISK_RESERVE_BYTES: "0",
    };
  }

  #root(on: string): string {
    return join(this.folder, "machines", on === "" ? "local" : lastNumberOf(on));
  }
}

function lastNumberOf(address: string): string {
  return address.slice(address.lastIndexOf(".") + 1);
}
