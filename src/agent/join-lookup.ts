import { isIP } from "node:net";
import { codeOf, err, messageOf, ok, type Result } from "../base/index.ts";
import { runProgram } from "../check/index.ts";
import type { JoinSource } from "../config/index.ts";
import { parseHostPort, resolveService } from "../transport/index.ts";

const OUTPUT_BYTES_MAX = 64 * 1024;
const ADDRESSES_MAX = 256;
/** Of a command's output in a log line. */
const SHOWN_MAX = 300;

const DNS_FAILURES: Readonly<Record<string, string>> = {
  ENOTFOUND: "the name does not exist (NXDOMAIN), or has no SRV record",
  ENODATA: "the name has no SRV record",
  ESERVFAIL: "the DNS server failed (SERVFAIL)",
  EREFUSED: "the DNS server refused the query (REFUSED)",
  ECONNREFUSED: "no DNS server is reachable",
  ETIMEOUT: "no DNS server responded",
};

export interface Lookup {
  /** Of an address that a command prints without one. */
  readonly port: number;
  /** Kills a command. */
  readonly signal: AbortSignal;
}

/** The addresses that a source lists now: sorted, and at least one. The error names the cause. */
export async function lookUp(source: JoinSource, lookup: Lookup): Promise<Result<readonly string[], string>> {
  const found = source.kind === "srv" ? await querySrv(source.name) : await runCommand(source.command, lookup.signal);
  if (!found.ok) return found;
  const addresses = new Set<string>();
  for (const word of found.value) {
    const address = addressIn(word, lookup.port);
    if (address === undefined)
      return err(`it lists ${JSON.stringify(word.slice(0, SHOWN_MAX))}, which is not HOST or HOST:PORT`);
    addresses.add(address);
  }
  if (addresses.size > ADDRESSES_MAX)
    return err(`it lists more than ${ADDRESSES_MAX} addresses: list only the servers`);
  return addresses.size === 0 ? err("it lists no address") : ok([...addresses].toSorted());
}

function addressIn(word: string, port: number): string | undefined {
  const address = isIP(word) === 6 ? `[${word}]:${port}` : /:\d+$/.test(word) ? word : `${word}:${port}`;
  const host = parseHostPort(address)?.host ?? "";
  return isIP(host) > 0 || /^\w[\w.-]{0,252}$/.test(host) ? address : undefined;
}

async function querySrv(name: string): Promise<Result<readonly string[], string>> {
  try {
    // The target "." says that there is no such service.
    const records = (await resolveService(name)).filter(({ host }) => host !== "" && host !== ".");
    return ok(records.map(({ host, port }) => `${host}:${port}`));
  } catch (cause) {
    const code = codeOf(cause).replace(/^DNS_/, "");
    return err(DNS_FAILURES[code] ?? messageOf(cause));
  }
}

/** Returns the words of the output. */
async function runCommand(command: string, signal: AbortSignal): Promise<Result<readonly string[], string>> {
  const tooLong = new AbortController();
  const decoder = new TextDecoder();
  let out = "";
  let problems = "";
  const failure = await runProgram(["/bin/sh", "-c", command], {
    signal: AbortSignal.any([signal, tooLong.signal]),
    onStdout: (part) => {
      out += Buffer.from(part).toString("latin1");
      if (out.length > OUTPUT_BYTES_MAX) tooLong.abort();
    },
    onStderr: (part) => {
      problems = (problems + decoder.decode(part, { stream: true })).slice(-SHOWN_MAX);
    },
  }).then(failureOf, (cause: unknown) => `cannot run /bin/sh: ${messageOf(cause)}`);
  if (out.length > OUTPUT_BYTES_MAX) return err(`it prints more than ${OUTPUT_BYTES_MAX / 1024} KiB`);
  const words = out.split(/\s+/).filter((word) => word !== "");
  if (failure === undefined && words.length > 0) return ok(words);
  // A pipeline has the exit code of its last program, so only stderr may tell that an earlier one failed.
  const said = problems.replaceAll(/\s+/g, " ").trim();
  return err(`${failure ?? "it lists no address"}${said === "" ? "" : `: ${said}`}`);
}

function failureOf(end: number | string): string | undefined {
  if (typeof end === "string") return `killed by ${end}`;
  return end === 0 ? undefined : `exit code ${end}`;
}
