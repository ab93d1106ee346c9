import { networkInterfaces } from "node:os";

/** Hosts in network namespaces of their own, behind one bridge and without a default route. This process stands at the bridge. */
export interface Network {
  /** The interface that all packets between hosts cross. */
  readonly bridge: string;
  /** The namespace of each host. */
  readonly names: readonly string[];
  readonly address: (at: number) => string;
  /** The bridge's interface to a host. */
  readonly cable: (at: number) => string;
  /** In front of a command: it runs on this host. */
  readonly inside: (at: number) => readonly string[];
  /** The host vanishes: no packet reaches it or leaves it, and no peer gets a notice. */
  readonly unplug: (at: number) => void;
  /** Counts the TCP connections that reach a host from an address, from now on. */
  readonly countConnections: (at: number, from: string) => () => number;
  /** Plugs all hosts in again. */
  readonly heal: () => void;
  /** Their processes must have ended. */
  readonly remove: () => void;
}

/** The reason why namespaces cannot be made here; undefined: they can. */
export function whyNoNamespaces(): string | undefined {
  if (process.getuid?.() !== 0) return "needs root";
  if (Bun.which("ip") === null || Bun.which("tc") === null) return "needs iproute2";
  if (Bun.which("iptables") === null) return "needs iptables";
  const name = `kprobe${process.pid}`;
  if (!Bun.spawnSync(["ip", "netns", "add", name]).success) return "no network namespaces here";
  Bun.spawnSync(["ip", "netns", "del", name]);
  return undefined;
}

export function ip(...words: readonly string[]): void {
  run("ip", ...words);
}

export function run(...words: readonly string[]): string {
  const ran = Bun.spawnSync([...words]);
  if (!ran.success) throw new Error(`${words.join(" ")}: ${ran.stderr.toString()}`);
  return ran.stdout.toString();
}

function countConnections(namespace: string, from: string): () => number {
  const iptables = (rule: string) => run("ip", "netns", "exec", namespace, "iptables", "--wait", ...rule.split(" "));
  // A table of its own, so that a test may flush its filters.
  iptables(`-t mangle -A INPUT -p tcp --syn -s ${from}`);
  const counter = new RegExp(`-s ${RegExp.escape(from)}/32 .*-c (\\d+)`);
  return () => Number(counter.exec(iptables("-t mangle -S INPUT -v"))[1]);
}

/** The kernel removes a namespace's interfaces some time after the namespace, so a process never reuses a name. */
let networkCount = 0;

/** A subnet that no other test's bridge has. */
function freeSubnet(): string {
  const used = Object.values(networkInterfaces()).flatMap((all) => (all ?? []).map(({ address }) => address));
  const subnets = Array.from({ length: 250 }, (_, at) => `10.251.${(process.pid + at) % 250}`);
  return subnets.find((net) => !used.includes(`${net}.1`)) ?? subnets[0];
}

export function createNetwork(count: number): Network {
  networkCount += 1;
  const tag = `${process.pid % 100_000}x${networkCount.toString(36)}`;
  const net = freeSubnet();
  const bridge = `kb${tag}`;
  const names = Array.from({ length: count }, (_, at) => `kn${tag}-${at}`);
  const address = (at: number): string => `${net}.${11 + at}`;
  const unplugged = new Set<number>();
  ip("link", "add", bridge, "type", "bridge");
  ip("addr", "add", `${net}.1/24`, "dev", bridge);
  ip("link", "set", bridge, "up");
  for (const [at, name] of names.entries()) {
    ip("netns", "add", name);
    ip("link", "add", `kv${tag}-${at}`, "type", "veth", "peer", "name", "eth0", "netns", name);
    ip("link", "set", `kv${tag}-${at}`, "master", bridge, "up");
    ip("-n", name, "addr", "add", `${address(at)}/24`, "dev", "eth0");
    ip("-n", name, "link", "set", "eth0", "up");
    ip("-n", name, "link", "set", "lo", "up");
  }
  return {
    bridge,
    names,
    address,
    cable: (at) => `kv${tag}-${at}`,
    inside: (at) => ["ip", "netns", "exec", names[at] ?? ""],
    unplug: (at) => {
      unplugged.add(at);
      ip("link", "set", `kv${tag}-${at}`, "down");
    },
    countConnections: (at, from) => countConnections(names[at], from),
    heal: () => {
      for (const at of unplugged) ip("link", "set", `kv${tag}-${at}`, "up");
      unplugged.clear();
    },
    remove: () => {
      for (const name of names) Bun.spawnSync(["ip", "netns", "del", name]);
      Bun.spawnSync(["ip", "link", "del", bridge]);
    },
  };
}
