// The runbooks execute these steps too, but without writes and without an earlier release.
import { afterEach, describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { requires } from "../../requires.ts";
import { buildReleased, RELEASE_HISTORY, RELEASES } from "../released-build.ts";
import { HOST_NEEDS, Hosts, type Host } from "./hosts.ts";
import { certificateOf, createCertificates, writeConfig } from "./manual-certificates.ts";
import { apiOf, exposedApiOf, init, untilWhole, untilWritten, type ClusterFiles } from "./operator.ts";
import { Writers } from "./writers.ts";

const LIMIT_MS = 900_000;

/** The settings under `raft.tls` of a host. */
type PeerTls = (host: Host) => object;

/** Three servers, a client agent, and one of release 1.1.0 that keeps running. Writes go through both. */
class Cluster {
  readonly hosts = new Hosts(["server-1", "server-2", "server-3", "app", "released"]);
  readonly servers = this.hosts.all.slice(0, 3);
  readonly client = this.hosts.all[3];
  readonly released = this.hosts.all[4];
  readonly #running = new Map<Host, Writers>();
  readonly #all: Writers[] = [];

  async start(tls: PeerTls): Promise<void> {
    for (const host of [...this.servers, this.client]) host.start(this.#config(host, tls));
    const as = ["sh", "-c", 'shift; exec "$0" "$@"', buildReleased(RELEASES[1])];
    this.released.launch(["--config", this.#config(this.released, tls)], {}, as);
    await untilWhole({}, this.servers, [this.client, this.released]);
    for (const client of [this.client, this.released]) await this.#startWriters(client);
  }

  /** Restarts the servers and then the client agent, with the `auto_tls` sections of these files. */
  async roll(tls: PeerTls, files: ClusterFiles): Promise<void> {
    for (const host of [...this.servers, this.client]) {
      await this.#stopWriters(host);
      await host.stop("SIGTERM");
      host.start(this.#config(host, tls, host === this.client ? files.client : files.server));
      await untilWhole({}, this.servers, [this.client]);
      if (host === this.client) await this.#startWriters(host);
      for (const writers of this.#running.values()) await writers.untilAllWrote();
    }
  }

  async stopReleased(): Promise<void> {
    await this.#stopWriters(this.released);
    await this.released.stop("SIGTERM");
  }

  async expectNoFailedWrite(): Promise<void> {
    await this.#stopWriters(this.client);
    expect(this.#all.flatMap(({ errors }) => errors)).toEqual([]);
    for (const writers of this.#all) expect(await writers.lostAt(apiOf(this.servers[0], {}))).toEqual([]);
    console.log(`    figure: ${this.#all.flatMap(({ acknowledged }) => acknowledged).length} writes`);
  }

  #config(host: Host, tls: PeerTls, automatic?: string): string {
    const join_addresses = this.servers.map(({ address }) => `${address}:7000`);
    const raft = { join_addresses, join_tokens: ["the-token-of-the-running-cluster"], tls: tls(host) };
    const own = { node_id: host.name, bind_addr: `${host.address}:7000`, bootstrap_expect: 3 };
    const role = this.servers.includes(host) ? { raft: { ...raft, ...own } } : { client: true, raft };
    return writeConfig(this.hosts, host, { host: host.address, insecure: true, ...role }, automatic);
  }

  async #startWriters(client: Host): Promise<void> {
    const url = exposedApiOf(client);
    await untilWritten(url, {}, "ready");
    const targets = (["native", "consul"] as const).map((api) => ({ api, url }));
    this.#all.push(new Writers(targets, () => ({}), 5));
    this.#running.set(client, this.#all.at(-1));
  }

  async #stopWriters(host: Host): Promise<void> {
    await this.#running.get(host)?.stop();
    this.#running.delete(host);
  }
}

let cluster: Cluster;

describe.if(requires("--long", ...HOST_NEEDS, RELEASE_HISTORY))(
  "no write fails in the move to automatic certificates",
  () => {
    afterEach(async () => cluster.hosts.remove());

    test(
      "from an open cluster",
      async () => {
        cluster = new Cluster();
        const files = await init(cluster.hosts, cluster.servers, "new");
        await cluster.start(() => ({}));
        await cluster.roll(() => ({ accept_plain: true }), files);
        await cluster.stopReleased();
        await cluster.roll(() => ({}), files);
        await cluster.expectNoFailedWrite();
      },
      LIMIT_MS,
    );

    test(
      "from manual certificates",
      async () => {
        cluster = new Cluster();
        const { hosts, servers, released } = cluster;
        const [files, ca_file] = [await init(hosts, servers, "new"), await createCertificates(hosts, hosts.all)];
        // The earlier release has no auto_tls, so its CA file gets the new CA.
        writeFileSync(hosts.path("both.pem"), `${readFileSync(ca_file, "utf8")}\n${files.ca}\n`);
        const manual: PeerTls = (host) => ({
          enabled: true,
          ca_file: host === released ? hosts.path("both.pem") : ca_file,
          ...certificateOf(hosts, host),
        });
        await cluster.start(manual);
        await cluster.roll(manual, files);
        await cluster.roll(() => ({ ca_file }), files);
        await cluster.stopReleased();
        await cluster.roll(() => ({}), files);
        await cluster.expectNoFailedWrite();
      },
      LIMIT_MS,
    );
  },
);
