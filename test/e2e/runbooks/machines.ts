import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KONSUL, temporaryFolder } from "../agent-process.ts";

/** Replace the commands that need root or other hosts: systemctl, journalctl, ssh, scp, chown, install and hostname. */
const STAND_INS = join(import.meta.dir, "stand-ins");
const OWN_DIRECTORIES = ["/etc/konsul", "/var/lib/konsul", "/usr/local/bin"];
const SHARED_DIRECTORY = "/mnt/backup/konsul";
/** A script instead of a link, so that steps which copy the executable to another machine copy a few bytes. */
const EXECUTABLE = `#!/bin/sh
[ "$1 $2" != 'agent --config' ] || [ ! -s "$MACHINE/addresses" ] || exec "${STAND_INS}/as-machine" "${KONSUL}" "$@"
exec "${KONSUL}" "$@"
`;

/**
 * The machines of a runbook, all of them this one. `10.0.1.N` and `127.0.0.N` become addresses of the loopback network.
 * A machine is named by its address, or by "" for the reader's own. Each has its own 127.0.0.1, exported variables and
 * `OWN_DIRECTORIES`; they share the working directory and `SHARED_DIRECTORY`.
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
    mkdirSync(join(this.folder, "store"));
    symlinkSync(KONSUL, join(this.folder, "scripts", "konsul"));
    for (const on of new Set(["", ...addresses])) {
      for (const directory of ["etc/konsul", "var/lib", "usr/local/bin"])
        mkdirSync(join(this.#root(on), directory), { recursive: true });
      writeFileSync(join(this.#root(on), "usr/local/bin/konsul"), EXECUTABLE, { mode: 0o755 });
      symlinkSync(KONSUL, join(this.#root(on), "usr/local/bin/consul"));
      writeFileSync(join(this.#root(on), "addresses"), on === "" ? "" : this.text(`${on} 127.0.0.1\n`, on));
      writeFileSync(join(this.#root(on), "api"), this.apiOf(on));
      writeFileSync(this.variablesFile(on), "");
      writeFileSync(this.environmentFile(on), "");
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
    const shared = named.replaceAll(SHARED_DIRECTORY, join(this.folder, "store"));
    const own = OWN_DIRECTORIES.reduce((all, path) => all.replaceAll(path, join(this.#root(on), path)), shared);
    const local = on === "" ? own : own.replaceAll(/127\.0\.0\.1\b/g, this.#localNet + lastNumberOf(on));
    return local.replaceAll("10.0.1.", this.#net).replaceAll("127.0.0.", this.#net);
  }

  /** Commands for the machine `from`, which stop its agent, and start it with its files and name at the address `to`. */
  renumbering(from: string, to: string): string {
    const target = this.#root(to);
    return `systemctl stop konsul
      mv "$MACHINE/etc/konsul/konsul.yaml" "${target}/etc/konsul/" && mv "$MACHINE/var/lib/konsul" "${target}/var/lib/"
      echo KONSUL_RAFT_NODE_NAME=host-${lastNumberOf(from)} > "${target}/etc/konsul/environment"
      MACHINE="${target}" systemctl start konsul`;
  }

  variablesFile(on: string): string {
    return join(this.#root(on), "variables");
  }

  /** The same variables as `env -0` prints them. */
  environmentFile(on: string): string {
    return join(this.#root(on), "environment");
  }

  /** The URL that commands on this machine call by default. */
  apiOf(on: string): string {
    return this.text("http://127.0.0.1:8888", on);
  }

  /** A variable that the steps on the reader's machine have exported. */
  variable(name: string): string | undefined {
    const all = readFileSync(this.environmentFile(""), "utf8").split("\0");
    return all.find((one) => one.startsWith(`${name}=`))?.slice(name.length + 1);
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
    return {
      PATH: `${join(this.#root(on), "usr/local/bin")}:${STAND_INS}:${process.env["PATH"] ?? ""}`,
      HOME: this.folder,
      MACHINE: this.#root(on),
      ADDRESS: this.text(on, ""),
      // The defaults of agents and commands.
      KONSUL_HOST: this.text("127.0.0.1", on),
      KONSUL_HTTP_ADDR: this.apiOf(on),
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
