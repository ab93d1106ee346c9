// The link to another datacenter: docs/reference/datacenters.md.
import type { Cluster } from "./cluster.ts";
import type { Host } from "./host.ts";

const [OWN, OTHER] = ["dc1", "west"];
const BEACON = { Node: "beacon", Address: "192.0.2.1" };

export class Link {
  readonly #cluster: Cluster;
  /** The neighbour's connections from the spare host. Undefined: there is no link yet. */
  #countOfCopies: (() => number) | undefined;
  #isLost = false;
  /** The port of the latest beacon. */
  #serial = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The manual says that the present step needs a new invitation. */
  permitLoss(): void {
    this.#isLost = this.#countOfCopies !== undefined;
  }

  /** "The link is up": each side reads what the other has just registered. The first call links them. */
  async test(): Promise<void> {
    const cluster = this.#cluster;
    const { servers, neighbour } = cluster;
    if (this.#countOfCopies === undefined) await this.#create();
    if (this.#isLost) await this.#repair();
    cluster.say("konsul datacenter list    # on both sides");
    const addresses = servers.map(({ api }) => api).toSorted();
    await this.#untilShown(servers[0], "up", ({ state }) => state === "up");
    await this.#untilShown(
      neighbour,
      `up, with ${addresses.join()}`,
      (link) => link.state === "up" && Bun.deepEquals(link.addresses.toSorted(), addresses),
    );
    await this.untilAuthorities(1);
    const readers = cluster.agents.filter((agent) => agent.isRunning);
    await this.#testBeacon([neighbour], OTHER, readers);
    await this.#testBeacon(servers, OWN, [neighbour]);
  }

  /** The copy on the spare host has no link, and has never called the neighbour. */
  async testCopy(): Promise<void> {
    if (this.#countOfCopies === undefined) return;
    const { datacenters } = await this.#cluster.callUntilDone([this.#cluster.spare], "GET /datacenters");
    const count = this.#countOfCopies();
    if (count > 0 || datacenters.length > 0)
      throw new Error(`The copy has called ${OTHER} ${count} times, and has the links ${JSON.stringify(datacenters)}`);
  }

  /** Waits until the neighbour trusts so many CAs of the cluster. */
  async untilAuthorities(count: number): Promise<void> {
    if (this.#countOfCopies === undefined) return;
    await this.#untilShown(this.#cluster.neighbour, `with ${count} CAs`, (link) => link.authorities.length === count);
  }

  async #create(): Promise<void> {
    const cluster = this.#cluster;
    const { network, hosts, neighbour, spare } = cluster;
    this.#countOfCopies = network.countConnections(hosts.indexOf(neighbour), spare.address);
    await cluster.initNeighbour();
    await cluster.callUntilDone([neighbour], "PUT /kv/probe", "1");
    await cluster.insist(
      `konsul datacenter invite ${OTHER} > invitation; ${this.#inWest("konsul datacenter link invitation")}`,
    );
  }

  /** Does what the neighbour's status says. */
  async #repair(): Promise<void> {
    const cluster = this.#cluster;
    await this.#untilShown(cluster.neighbour, "down", ({ state }) => state === "down");
    let invite: string | undefined;
    await cluster.eventually(`the status of ${OTHER} names the remedy`, async () => {
      const { output } = await cluster.shell(this.#inWest("konsul cluster status"));
      invite = /(konsul datacenter invite \w+) here, and link there/.exec(output.replaceAll(/\s+/g, " "))?.[1];
      return invite === undefined ? output : undefined;
    });
    await cluster.insist(`${this.#inWest(`${invite} > invitation`)}; konsul datacenter link invitation`);
    this.#isLost = false;
  }

  async #testBeacon(servers: readonly Host[], datacenter: string, readers: readonly Host[]): Promise<void> {
    const cluster = this.#cluster;
    const Port = ++this.#serial;
    await cluster.callUntilDone(servers, "PUT /v1/catalog/register", {
      ...BEACON,
      Service: { Service: "beacon", Port },
    });
    cluster.say(`konsul service get beacon --datacenter ${datacenter}    # at every agent of the other side`);
    for (const reader of readers)
      await cluster.eventually(`${reader.name} finds port ${Port} in ${datacenter}`, async () => {
        const { status, body } = await cluster.call(reader, `GET /services/beacon?dc=${datacenter}`);
        return status === 200 && body.instances[0]?.port === Port ? undefined : `${status} ${JSON.stringify(body)}`;
      });
  }

  async #untilShown(host: Host, what: string, is: (link: any) => boolean): Promise<void> {
    await this.#cluster.eventually(`${host.name} shows the link ${what}`, async () => {
      const { body } = await this.#cluster.call(host, "GET /datacenters");
      return body.datacenters?.length === 1 && is(body.datacenters[0]) ? undefined : JSON.stringify(body);
    });
  }

  #inWest(line: string): string {
    return `(. ./west-files/admin.env; ${line})`;
  }
}
