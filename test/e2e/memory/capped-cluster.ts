import { expect } from "bun:test";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { connect, type TLSSocket } from "node:tls";
import { setUp, type Setup } from "../../bench/konsul-cluster.ts";
import { until } from "../../until.ts";
import { PATIENT, startAgent, stopAtCleanUp, temporaryFolder, type AgentProcess } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import type { MemoryCap } from "../overload/memory-cap.ts";

export const SERVERS = [0, 1, 2];

/** The files of a tmpfs would count as the server's memory. */
export const ON_DISK = "/var/tmp";

type Server = Omit<AgentProcess, "url">;

/** Three secured servers, each under its own memory limit, with the default limits. */
export class CappedCluster {
  readonly #folder = temporaryFolder("konsul-memory", ON_DISK);
  readonly #ports = freePorts(6);
  readonly #servers: (Server | undefined)[] = [];
  readonly #cap: MemoryCap;
  readonly #setup: Setup;
  readonly #flags: readonly string[];
  #peaksMib = [0, 0, 0];

  static async start(cap: MemoryCap, flags: readonly string[], isReadyAwaited = true): Promise<CappedCluster> {
    const cluster = new CappedCluster(cap, await setUp(["acls", "tls", "audit"]), flags);
    for (const at of SERVERS) await cluster.start(at);
    if (isReadyAwaited) await cluster.untilReady();
    return cluster;
  }

  private constructor(cap: MemoryCap, setup: Setup, flags: readonly string[]) {
    [this.#cap, this.#setup, this.#flags] = [cap, setup, flags];
    const sampling = setInterval(() => this.#sample(), 50);
    stopAtCleanUp(() => clearInterval(sampling));
  }

  async start(at: number): Promise<void> {
    const flags = [
      `--node-id=node-${at}`,
      `--data-dir=${join(this.#folder, `n${at}`)}`,
      `--port=${this.#ports[at]}`,
      `--raft-bind-addr=127.0.0.1:${this.#ports[3 + at]}`,
      `--join=${SERVERS.map((other) => `127.0.0.1:${this.#ports[3 + other]}`).join()}`,
      "--join-token=secret",
      "--bootstrap-expect=3",
      "--dns-port=0",
      ...this.#setup.flags,
      ...this.#flags,
    ];
    const more = { isReadyAwaited: false, executable: this.#cap.executableIn(at) };
    this.#servers[at] = await startAgent(flags, PATIENT, more);
  }

  async kill(at: number): Promise<void> {
    this.requireAlive();
    const server = this.#servers[at];
    this.#servers[at] = undefined;
    await server?.end("SIGKILL");
  }

  wipe(at: number): void {
    rmSync(join(this.#folder, `n${at}`), { recursive: true });
  }

  logOf(at: number): string {
    return this.#servers[at]?.log() ?? "";
  }

  /** Nobody else ends a server than the test and the kernel's OOM killer. */
  requireAlive(): void {
    for (const [at, server] of this.#servers.entries()) {
      const end = server?.child.signalCode ?? server?.child.exitCode ?? undefined;
      if (end !== undefined) throw new Error(`node-${at} has ended with ${end}:\n${server?.log().slice(-3000)}`);
    }
  }

  /** Undefined: the connection failed. */
  // oxlint-disable-next-line max-params -- few callers need a token of their own
  async call(at: number, method: string, path: string, body?: BodyInit, token?: string): Promise<Response | undefined> {
    this.requireAlive();
    const { tls } = this.#setup.admin;
    const headers = token === undefined ? this.#setup.admin.headers : { "x-konsul-token": token };
    const all = { ...headers, "X-Konsul-Forward": "true", "Content-Type": "application/json" };
    const init = { method, body, tls, headers: all, timeout: false };
    return fetch(`https://127.0.0.1:${this.#ports[at]}${path}`, init).catch(() => undefined);
  }

  async json(at: number, path: string) {
    const response = await this.call(at, "GET", path);
    return response?.json().catch(() => undefined);
  }

  /** Reads the first bytes of a response, and no more. */
  async download(at: number, path: string): Promise<TLSSocket> {
    const { tls, headers } = this.#setup.admin;
    const socket = connect({ host: "127.0.0.1", port: this.#ports[at], ca: tls?.ca }).on("error", () => undefined);
    socket.write(`GET ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nX-Konsul-Token: ${headers?.["x-konsul-token"]}\r\n\r\n`);
    const [first] = await once(socket, "data");
    expect(String(first)).toStartWith("HTTP/1.1 200");
    return socket.pause();
  }

  async leader(): Promise<number> {
    const at = this.#servers.findIndex((server) => server !== undefined);
    const id = await until("there is a leader", async () => (await this.json(at, "/cluster/status"))?.leader?.id);
    return Number(id.split("-")[1]);
  }

  async untilReady(): Promise<void> {
    const ready = async (at: number) => (await this.call(at, "GET", "/health/ready"))?.status;
    for (const at of SERVERS) await until(`node-${at} is ready`, () => ready(at), { equals: 200, ...PATIENCE });
  }

  /** The most anonymous memory of each server since the last call. */
  takePeaksMib(): readonly number[] {
    const peaks = this.#peaksMib;
    this.#peaksMib = [0, 0, 0];
    return peaks;
  }

  #sample(): void {
    for (const [at, server] of this.#servers.entries()) {
      if (server === undefined) continue;
      try {
        const kib = /RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${server.child.pid}/status`, "utf8"))?.[1] ?? 0;
        this.#peaksMib[at] = Math.max(this.#peaksMib[at], Math.round(Number(kib) / 1024));
      } catch {
        // The next call reports its end.
      }
    }
  }
}

/** For work that grows with the state. */
export const PATIENCE = { withinMs: process.env["KONSUL_LONG"] === "1" ? 1_200_000 : 240_000, everyMs: 250 };
