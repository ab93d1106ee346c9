// Three clusters from `konsul init`, far apart, and their operator.
import { until } from "../../until.ts";
import { readPages } from "../runbooks/pages.ts";
import { Hosts, type Host } from "../secure/hosts.ts";
import { apiOf, EXPOSED, filesIn, request, untilJson, untilWhole, type ClusterFiles } from "../secure/operator.ts";
import { SiteLink } from "../secure/site-link.ts";

/** In each direction. */
export const DELAY_MS = 80;
const API_PORT = 8888;

/** The first block of a page that has this text. */
export function printed(page: string, text: string): string {
  const block = readPages().find((one) => one.place.startsWith(`docs/${page}:`) && one.text.includes(text));
  if (block === undefined) throw new Error(`docs/${page} has no block with ${text}`);
  return block.text;
}

/** One cluster. */
export class Site {
  readonly name: string;
  servers: readonly Host[];
  /** Has the present files. */
  directory: string;
  readonly #hosts: Hosts;

  constructor(hosts: Hosts, name: string, servers: readonly Host[], directory = name) {
    [this.#hosts, this.name, this.servers, this.directory] = [hosts, name, servers, directory];
  }

  get files(): ClusterFiles {
    return filesIn(this.#hosts, this.directory);
  }

  get urls(): readonly string[] {
    return this.servers.map((server) => apiOf(server, this.files));
  }

  async start(flags = ""): Promise<void> {
    const addresses = this.servers.map(({ address }) => address).join();
    await this.#hosts.shell(
      `konsul init --servers ${addresses} --datacenter ${this.name} ${flags} --out ${this.directory}`,
    );
    for (const server of this.servers) server.start(this.files.server);
    await untilWhole(this.files, this.servers);
  }

  /** Runs a line with `admin.env`, and returns all its output. @throws Error if it fails */
  async shell(line: string): Promise<string> {
    const addresses = `export KONSUL_HTTP_ADDR=${this.urls.join()}`;
    return this.#hosts.shell(`exec 2>&1; . ${this.directory}/admin.env; ${addresses}; ${line}`);
  }

  /** Repeats a line until it succeeds with such output. */
  async untilPrinted(line: string, ...patterns: readonly RegExp[]): Promise<void> {
    const attempt = async () => this.shell(line).catch((cause: Error) => cause);
    const is = (output: string | Error) => typeof output === "string" && patterns.every((one) => one.test(output));
    await until(`${line} succeeds, and prints [${patterns.join()}]`, attempt, { is, everyMs: 1000 });
  }

  /** Sends a request such as `GET /kv/a`, with the token of `admin.env`. */
  async call(line: string, body?: object, url = this.urls[0]) {
    const [method, path] = line.split(" ");
    return request(`${url}${path}`, this.files, { method, body: JSON.stringify(body) });
  }

  async untilDone(line: string, body?: object, url?: string): Promise<void> {
    await until(`${line} succeeds`, async () => this.call(line, body, url), { is: ({ status }) => status === 200 });
  }

  /** Waits until `GET /datacenters` shows such a link, and returns it. */
  async untilLink(other: Site, is: (link: any) => unknown) {
    const linkIn = ({ datacenters }) => datacenters.find(({ name }) => name === other.name);
    return linkIn(
      await untilJson(this.servers[0], this.files, "/datacenters", (body) => linkIn(body) && is(linkIn(body))),
    );
  }
}

/** `east` is the hub, with three servers and continuous backup. `west` and `north` have one, and `west` a client agent. */
export class Sites {
  readonly hosts = new Hosts(["e1", "e2", "e3", "e4", "e5", "e6", "w1", "n1", "app", "copy"]);
  readonly wan = new SiteLink(DELAY_MS, API_PORT);
  readonly east = new Site(this.hosts, "east", this.named("e1", "e2", "e3"), "prod");
  readonly west = new Site(this.hosts, "west", this.named("w1"));
  readonly north = new Site(this.hosts, "north", this.named("n1"));
  readonly app = this.named("app")[0];

  named(...names: readonly string[]): Host[] {
    return this.hosts.all.filter(({ name }) => names.includes(name));
  }

  async start(): Promise<void> {
    const { hosts, wan, east, west, north, app } = this;
    await wan.connect(hosts.all.slice(0, 6), [...west.servers, ...north.servers]);
    await hosts.shell("mkdir store");
    await Promise.all([east.start("--backup file://$PWD/store"), west.start(), north.start()]);
    app.start(west.files.client, EXPOSED);
    await untilWhole(west.files, west.servers, [app]);
  }

  /** With the manual's commands. */
  async link(inviter: Site, invited: Site): Promise<void> {
    const [invite, link] = printed("reference/datacenters.md", "datacenter invite")
      .replaceAll("west", invited.name)
      .split("\n");
    await inviter.untilPrinted(invite);
    await invited.untilPrinted(link);
    await inviter.untilLink(invited, ({ state }) => state === "up");
    await invited.untilLink(inviter, ({ state }) => state === "up");
  }

  /** Each side drops all packets of its connections to the other. Returns the function that ends this. */
  async partition(one: readonly Host[], other: readonly Host[]): Promise<() => Promise<void>> {
    const drop = async (hosts: readonly Host[], from: readonly Host[]) => {
      const rules = from.flatMap(({ address }) =>
        ["INPUT", "OUTPUT"].map((chain) => `iptables --wait -A ${chain} -m conntrack --ctorigdst ${address} -j DROP`),
      );
      for (const host of hosts) await runOn(host, rules.join("; "));
    };
    await drop(one, other);
    await drop(other, one);
    return async () => {
      for (const host of [...one, ...other]) await runOn(host, "iptables --wait -F");
    };
  }

  /** Counts the connections from a host at the servers of the spokes. */
  countConnections({ address }: Host): () => number[] {
    const { all, network } = this.hosts;
    const servers = [...this.west.servers, ...this.north.servers];
    const counters = servers.map((server) => network.countConnections(all.indexOf(server), address));
    return () => counters.map((count) => count());
  }

  async remove(): Promise<void> {
    this.wan.close();
    await this.hosts.remove();
  }
}

/** @throws Error if the line of shell fails */
export async function runOn(host: Host, line: string): Promise<string> {
  const { code, out, problems } = await host.run(["sh", "-ec", line]);
  if (code !== 0) throw new Error(`${line} on ${host.name}: exit code ${code}: ${problems}${out}`);
  return out;
}

/** The data of the answer's records, or the status if there are none. The query goes to the host's own agent. */
async function dig(host: Host, query: string): Promise<string> {
  const { out } = await host.run(
    `dig @127.0.0.1 -p 8600 +tries=1 +time=30 +noall +comments +answer ${query}`.split(" "),
  );
  const records = out.split("\n").filter((line) => /^[^;\s]/.test(line));
  const answers = records.map((record) => record.split(/\s+/).slice(4).join(" "));
  return answers.toSorted().join() || (/status: (\w+)/.exec(out)?.[1] ?? out);
}

export async function untilDug(hosts: readonly Host[], query: string, answer: string): Promise<void> {
  for (const host of hosts)
    await until(`${query} at ${host.name} is ${answer}`, async () => dig(host, query), {
      equals: answer,
      everyMs: 200,
    });
}
