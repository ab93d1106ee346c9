import fs from "node:fs";
import { dirname, resolve } from "node:path";
import { decodeCheckedRecord, encodeCheckedRecord, messageOf, printable, roughDuration } from "../../base/index.ts";
import { ConnectionError, isTlsFailure, isTransient, KonsulError } from "../../client/index.ts";
import { CertificateRejected } from "../agent-api/client-certificate.ts";
import type { Client } from "../agent-api/client.ts";
import { say } from "../terminal/messages.ts";
import { toEntry, type Entry } from "../../bulk/entry.ts";

const FORMAT = 1;
const OUTAGE_MS = 5_000;
const RETRY_MS = 250;
const STALE_READ_MS = 2_000;

/** The keys of each prefix. */
export type KeyLists = readonly (readonly Entry[])[];

/** The parameters that say which state a read accepts. */
export type ReadMode = { readonly consistent: string; readonly max_stale?: string };

/** Reads the keys, by default linearizably. With a signal, it does not retry. */
export type ReadLists = (signal?: AbortSignal, mode?: ReadMode) => Promise<KeyLists>;

/** The file of `kv env --cache`, with the last keys that were valid as variables. Its own failures are warnings. */
export class EnvCache {
  /** The keys came from the file. */
  isUsed = false;
  readonly #path: string;
  /** The file serves only the read that filled it. */
  readonly #source: string;
  /** The file is the cache of this read. No other file is deleted. */
  #isOwnFile = false;

  constructor(path: string, { addresses, transport }: Client, prefixes: readonly string[]) {
    this.#path = resolve(path);
    this.#source = JSON.stringify([addresses, transport.options.datacenter, prefixes]);
  }

  /**
   * The result of `read`. If an outage lasts, the newer of a server's local state and the stored keys. @throws what
   * `read` throws
   */
  async readThrough(read: ReadLists): Promise<KeyLists> {
    const stored = this.#attempt("use", () => this.#load());
    this.#isOwnFile = stored !== undefined;
    const signal = AbortSignal.timeout(OUTAGE_MS);
    let why = "no keys arrived within 5 s";
    let lastFailure: KonsulError | undefined;
    do {
      try {
        return await read(stored === undefined ? undefined : signal);
      } catch (cause) {
        if (cause instanceof KonsulError && ["unauthenticated", "permission_denied"].includes(cause.code))
          this.delete();
        if (cause !== signal.reason && !isOutage(cause)) throw cause;
        if (cause instanceof KonsulError) lastFailure = cause;
        why = lastFailure?.message ?? why;
        if (stored === undefined) return (await readStale(read, why)) ?? this.#failWithoutKeys(cause);
        await Bun.sleep(RETRY_MS);
      }
    } while (!signal.aborted);
    // An agent that stops closes a connection once. One that rejects the client certificate does so every time.
    if (lastFailure instanceof ConnectionError && lastFailure.cause instanceof CertificateRejected) throw lastFailure;
    const ageMs = Math.max(0, Date.now() - stored.readAt);
    const newer = await readStale(read, why, ageMs);
    if (newer !== undefined) return newer;
    say.warn(printable(`Using the cached keys in ${this.#path}, which were read ${roughDuration(ageMs)} ago (${why})`));
    this.isUsed = true;
    return stored.lists;
  }

  store(lists: KeyLists): void {
    const text = encodeCheckedRecord({ format: FORMAT, source: this.#source, readAt: Date.now(), lists });
    const part = `${this.#path}.part-${crypto.randomUUID()}`;
    this.#attempt("write", () => {
      try {
        fs.writeFileSync(part, text, { flag: "wx", mode: 0o600, flush: true });
        fs.renameSync(part, this.#path);
      } finally {
        fs.rmSync(part, { force: true });
      }
      withOpen(dirname(this.#path), fs.fsyncSync);
    });
  }

  delete(): void {
    if (!this.#isOwnFile) return;
    say.warn(printable(`Deleting the cache ${this.#path}, because its keys are denied or gone`));
    this.#attempt("delete", () => fs.rmSync(this.#path, { force: true }));
  }

  #failWithoutKeys(cause: unknown): never {
    say.warn(printable(`There are no cached keys in ${this.#path}`));
    throw cause;
  }

  #load(): { readonly lists: KeyLists; readonly readAt: number } | undefined {
    if (!fs.existsSync(this.#path)) return undefined;
    const fields = withOpen(this.#path, (descriptor) => {
      const { uid, mode } = fs.fstatSync(descriptor);
      if (uid !== process.geteuid?.() || (mode & 0o022) !== 0) throw new Error("another user owns it or can write it");
      return decodeCheckedRecord(fs.readFileSync(descriptor, "utf8"));
    });
    const lists = fields?.get("lists");
    if (fields?.get("format") !== FORMAT || !Array.isArray(lists))
      throw new Error("it is damaged, or its format is unknown");
    if (fields.get("source") !== this.#source)
      throw new Error("it is for other prefixes, agents or another datacenter");
    return { lists: lists.map((list: unknown[]) => list.map(toEntry)), readAt: Number(fields.get("readAt")) };
  }

  #attempt<T>(verb: string, work: () => T): T | undefined {
    try {
      // A device, a pipe or a link must not be read, replaced or deleted.
      if (fs.lstatSync(this.#path, { throwIfNoEntry: false })?.isFile() === false)
        throw new Error("it is not a regular file");
      return work();
    } catch (cause) {
      say.warn(printable(`Cannot ${verb} the cache ${this.#path}: ${messageOf(cause)}`));
      return undefined;
    }
  }
}

/** One attempt to read a server's local state, if that is at most `ageMsMax` old. Undefined: it failed. */
async function readStale(read: ReadLists, why: string, ageMsMax?: number): Promise<KeyLists | undefined> {
  const mode = { consistent: "false", ...(ageMsMax !== undefined && { max_stale: `${ageMsMax}ms` }) };
  const lists = await read(AbortSignal.timeout(STALE_READ_MS), mode).catch(() => undefined);
  if (lists !== undefined) say.warn(printable(`Using a server's local keys, which may be outdated (${why})`));
  return lists;
}

/** A proxy's denial or a failed TLS handshake is a response: the cache would hide a wrong configuration or an impostor. */
function isOutage(error: unknown): boolean {
  if (!(error instanceof ConnectionError)) return isTransient(error) && error.status !== 401 && error.status !== 403;
  return !isTlsFailure(error.cause) && error.systemCode !== "EPROTO";
}

function withOpen<T>(path: string, use: (descriptor: number) => T): T {
  const descriptor = fs.openSync(path, "r");
  try {
    return use(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}
