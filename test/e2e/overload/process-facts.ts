// What the kernel reports about a process.
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

/** `TCP_LISTEN`, and for UDP `TCP_CLOSE`: not connected. */
const LISTENING = { tcp: "0A", udp: "07" };

/** Such as `tcp 8888`, sorted. */
export function listeningSockets(pid: number): string[] {
  const own = new Set(readdirSync(`/proc/${pid}/fd`).map((fd) => linkAt(`/proc/${pid}/fd/${fd}`)));
  const tables = readdirSync(`/proc/${pid}/net`).filter((name) => /^(?:tcp|udp)6?$/.test(name));
  const found = tables.flatMap((table) => {
    const protocol = table.startsWith("tcp") ? "tcp" : "udp";
    const rows = readFileSync(`/proc/${pid}/net/${table}`, "utf8").split("\n");
    return rows
      .map((row) => row.trim().split(/\s+/))
      .filter((fields) => fields[3] === LISTENING[protocol] && own.has(`socket:[${fields[9]}]`))
      .map((fields) => `${protocol} ${Number.parseInt(fields[1].split(":")[1], 16)}`);
  });
  return [...new Set(found)].toSorted();
}

/** Without the pages of the executable, which a memory limit reclaims. */
export function peakMib(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  const kibOf = (name: string): number => Number(new RegExp(`${name}:\\s*(\\d+)`).exec(status)?.[1]);
  return Math.ceil((kibOf("VmHWM") - kibOf("RssFile")) / 1024);
}

/** Empty: the descriptor was closed meanwhile. */
function linkAt(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return "";
  }
}
