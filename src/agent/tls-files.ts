import { X509Certificate } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { err, messageOf, ok, repeat, type Clock, type Result } from "../base/index.ts";
import { readCertificates, readPrivateKey, type TlsPaths } from "../config/index.ts";
import { readInBackground, SerialTask } from "../disk/index.ts";
import type { Logger, Metrics } from "../telemetry/index.ts";
import {
  checkTlsFiles,
  certificateProblems,
  reachesAuthority,
  type CertificateUse,
  type TrustEnd,
} from "../transport/index.ts";

/** Contents of the files of one port, as PEM. */
export interface TlsMaterial {
  /** Empty: no CA. */
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface TlsFilesOptions {
  readonly use: "peer" | "http" | "etcd" | "checks";
  /** The extended key usages that peers require. */
  readonly uses: readonly CertificateUse[];
  /** The name that peers require in the certificate. Empty or missing if there is none. */
  readonly requiredName?: () => string;
  readonly paths: TlsPaths;
  /** Whether it has only the files of another port, which reports their problems and their expiry. */
  readonly isCopy?: () => boolean;
  /** Further CAs, and the certificate for a port without `cert_file`. */
  readonly automatic?: (() => TlsMaterial) | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

const POLL_MS = 5_000;
const PAIR_KEPT = "The changed certificates are invalid: the old ones stay in use";

/**
 * The certificates of one port, which are reloaded when a file changes or on request. Invalid or mismatched files are
 * rejected with a log line, and the old pair stays in use. So does a working pair of the peer port, if peers would
 * reject the new one. A valid CA file is always taken, so that a stolen CA can be removed.
 */
export class TlsFiles {
  readonly #options: TlsFilesOptions;
  readonly #listeners = new Set<() => void>();
  readonly #reloads = new SerialTask(async () => this.#reload());
  #current: TlsMaterial;
  #end: TrustEnd;
  #refused = "";
  /** Whether a pair has passed `#peerProblem`. An agent can work without, if its own CA is not that of its peers. */
  #hasPassed: boolean;
  /** False: a port may have lost its listener. */
  #isApplied = true;
  readonly stop: () => void;

  private constructor(options: TlsFilesOptions, { material, end }: Loaded) {
    this.#options = options;
    this.#current = material;
    this.#end = end;
    this.#hasPassed = !this.isAutomatic && this.#peerProblem(material) === "";
    this.#warn();
    options.metrics.onScrape(() => {
      if (this.isCopy) return;
      const seconds = (this.#end.at - options.clock.wall()) / 1000;
      options.metrics.set("konsul_tls_certificate_expiry_seconds", seconds, { use: options.use });
    });
    const endPolls = repeat(options.clock, POLL_MS, async () => this.reload());
    this.stop = () => {
      endPolls();
      // A reload that is under way must not open the ports again.
      this.#listeners.clear();
    };
  }

  /** The error is a sentence for the operator. */
  static open(options: TlsFilesOptions): Result<TlsFiles, string> {
    const loaded = loadTlsFiles(options.paths, options.automatic?.());
    return loaded.ok
      ? ok(new TlsFiles(options, loaded.value))
      : err(`Cannot use the certificates of the ${options.use} port: ${loaded.error}`);
  }

  get current(): TlsMaterial {
    return this.#current;
  }

  get isCopy(): boolean {
    return this.#options.isCopy?.() === true;
  }

  /** Its certificate is renewed without the operator. */
  get isAutomatic(): boolean {
    return this.#options.paths.certFile === "";
  }

  /** Whether the files are invalid, so that a start would fail, or peers would reject their certificate. */
  get isRejected(): boolean {
    return this.#refused !== "";
  }

  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Reads the files, and uses their certificates if they are valid and new. */
  async reload(): Promise<void> {
    await this.#reloads.run();
  }

  async #reload(): Promise<void> {
    const { logger, paths, use, automatic } = this.#options;
    const read = await readInBackground(() => {
      const own = automatic?.();
      return { loaded: loadTlsFiles(paths, own), ca: readAuthorities(paths.caFile, own) };
    });
    const { material, end, why, isPairKept } = this.#choose(read.loaded, read.ca);
    // Logged once: the files may be being replaced one after the other.
    if (why !== "" && why !== this.#refused)
      logger.warn(isPairKept ? PAIR_KEPT : "The changed certificates are in use, but peers will reject them", {
        use,
        why,
      });
    this.#refused = why;
    if (isDeepStrictEqual(material, this.#current) && this.#isApplied) return;
    this.#current = material;
    this.#end = end;
    this.#warn();
    try {
      this.#isApplied = false;
      for (const listener of this.#listeners) listener();
      this.#isApplied = true;
    } catch (cause) {
      return logger.error("Cannot listen with the new certificates: trying again", { use, why: messageOf(cause) });
    }
    logger.info(`New ${isPairKept ? "CAs" : "certificates"} are in use`, {
      use,
      until: new Date(end.at).toISOString(),
    });
  }

  #choose(loaded: Result<Loaded, string>, ca: Result<string, string>): Choice {
    const withOldPair = { ...this.#current, ca: ca.ok ? ca.value : this.#current.ca };
    if (!loaded.ok) return this.#keepPair(withOldPair, loaded.error);
    const { material } = loaded.value;
    const taken = { ...loaded.value, why: "", isPairKept: false };
    const isSettled = isDeepStrictEqual(material, this.#current) && !this.isRejected;
    if (isSettled || this.#options.use !== "peer" || this.isAutomatic) return taken;
    const why = this.#peerProblem(material);
    const oldPairPasses = this.#peerProblem(withOldPair) === "";
    this.#hasPassed ||= why === "" || oldPairPasses;
    if (why !== "" && oldPairPasses) return this.#keepPair(withOldPair, why);
    return this.#hasPassed ? { ...taken, why } : taken;
  }

  #keepPair(material: TlsMaterial, why: string): Choice {
    const end = checkTlsFiles(material);
    if (end.ok) return { material, end: end.value, why, isPairKept: true };
    return { material: this.#current, end: this.#end, why, isPairKept: true };
  }

  /** Why a peer with the same CA file would reject the certificate. Empty if it would not. */
  #peerProblem(material: TlsMaterial): string {
    const { clock, uses, paths, requiredName } = this.#options;
    const demands = { now: clock.wall(), uses };
    const [problem] = certificateProblems(material, demands);
    if (problem !== undefined) return `${paths.certFile}: ${problem}`;
    const name = requiredName?.() ?? "";
    if (name !== "" && new X509Certificate(material.cert).checkHost(name, { subject: "never" }) === undefined)
      return `${paths.certFile}: it lacks the name ${name}, which raft.tls.peer_name requires`;
    if (reachesAuthority(material, demands)) return "";
    return `${paths.certFile}: no valid chain leads to a CA of this agent: append the intermediate CAs to this file, or add its CA to the CA file`;
  }

  #warn(): void {
    if (this.isCopy) return;
    const { logger, paths, use, uses, clock } = this.#options;
    for (const why of certificateProblems(this.#current, { now: clock.wall(), uses }))
      logger.warn("Peers or clients will reject the certificate of this port", { use, file: paths.certFile, why });
  }
}

interface Loaded {
  readonly material: TlsMaterial;
  readonly end: TrustEnd;
}

/** What a port uses after a reload. */
interface Choice extends Loaded {
  /** What is wrong with the files. Empty if nothing is. */
  readonly why: string;
  readonly isPairKept: boolean;
}

/** Reads the files of one port, and checks that they fit together. */
export function loadTlsFiles({ caFile, certFile, keyFile }: TlsPaths, automatic?: TlsMaterial): Result<Loaded, string> {
  const ca = readAuthorities(caFile, automatic);
  if (!ca.ok) return ca;
  const own = certFile === "" ? automatic : undefined;
  const cert = own === undefined ? readCertificates(certFile) : ok(own.cert);
  if (!cert.ok) return cert;
  const key = own === undefined ? readPrivateKey(keyFile) : ok(own.key);
  if (!key.ok) return key;
  const material = { ca: ca.value, cert: cert.value, key: key.value };
  const checked = checkTlsFiles(material);
  return checked.ok ? ok({ material, end: checked.value }) : err(`${certFile} with ${keyFile}: ${checked.error}`);
}

function readAuthorities(caFile: string, automatic: TlsMaterial | undefined): Result<string, string> {
  const ca = caFile === "" ? ok("") : readCertificates(caFile);
  return ca.ok ? ok([ca.value, automatic?.ca ?? ""].filter((pem) => pem !== "").join("\n")) : ca;
}
