import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { reportLog } from "../until.ts";
import { KONSUL, temporaryFolder, tracked, type Ran } from "./agent-process.ts";
import type { Network } from "./network.ts";

export type Environment = Readonly<Record<string, string>>;

/** The paths of which each container has its own. */
const OWN_PATHS = /(?<![\w/])\/(?:etc\/konsul|data|backup|prod)\b/g;
/** A busy machine must cause no election, and may have a nearly full disk. */
const FOR_TESTS = {
  KONSUL_LIMITS_DISK_RESERVE_BYTES: "0",
  KONSUL_AUTOPILOT_SERVER_STABILIZATION_TIME: "0s",
  KONSUL_RAFT_HEARTBEAT_TIMEOUT: "5s",
  KONSUL_RAFT_ELECTION_TIMEOUT: "5s",
  KONSUL_RAFT_LEADER_LEASE_TIMEOUT: "5s",
};

/** Stands in for a container: a network namespace, its own directories, and names that resolve. */
export class Container {
  readonly #folder = temporaryFolder();
  readonly #inside: readonly string[];

  /** @param names of each host of the network */
  constructor(network: Network, at: number, names: readonly (readonly string[])[]) {
    const hosts = join(this.#folder, "hosts");
    const lines = names.map((own, host) => `${network.address(host)} ${own.join(" ")}\n`);
    writeFileSync(hosts, `127.0.0.1 localhost\n${lines.join("")}`);
    for (const path of ["bin", "etc/konsul", "data", "backup"])
      mkdirSync(join(this.#folder, path), { recursive: true });
    symlinkSync(KONSUL, join(this.#folder, "bin", "konsul"));
    const withHosts = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts];
    this.#inside = [...network.inside(at), ...withHosts];
  }

  /** The text with this container's paths in place of the image's. */
  own(text: string): string {
    return text.replaceAll(OWN_PATHS, (path) => this.#folder + path);
  }

  /** Starts an agent. Returns its log so far. */
  start(words: readonly string[], environment: Environment): () => string {
    const { stderr } = this.#spawn(["konsul", ...words], { ...FOR_TESTS, ...environment });
    let log = "";
    const unreport = reportLog(`konsul ${words.join(" ")} in ${this.#folder}`, () => log);
    void (async () => {
      for await (const chunk of stderr.pipeThrough(new TextDecoderStream())) log += chunk;
      unreport();
    })();
    return () => log;
  }

  async run(words: readonly string[], environment: Environment = {}): Promise<Ran> {
    const child = this.#spawn(words, environment);
    const [out, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    return { code: await child.exited, out, problems };
  }

  #spawn(words: readonly string[], environment: Environment): Bun.Subprocess<"ignore", "pipe", "pipe"> {
    const env = Object.fromEntries(Object.entries(environment).map(([name, value]) => [name, this.own(value)]));
    return tracked(
      Bun.spawn([...this.#inside, ...words.map((word) => this.own(word))], {
        cwd: this.#folder,
        env: { PATH: `${join(this.#folder, "bin")}:${process.env["PATH"] ?? ""}`, ...env },
        stdio: ["ignore", "pipe", "pipe"],
      }),
    );
  }
}

/** The variables of an admin.env. */
export function adminOf(folder: string): Environment {
  const { stdout } = Bun.spawnSync(["sh", "-c", '. "$0" && exec env -0', join(folder, "admin.env")], {
    env: { PATH: process.env["PATH"] ?? "" },
  });
  const pairs = stdout.toString().matchAll(/(KONSUL_\w+)=([^\0]*)/g);
  return Object.fromEntries(pairs.map(([, name, value]) => [name, value]));
}
