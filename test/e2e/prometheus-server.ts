import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../until.ts";
import { temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";

export interface Series {
  readonly metric: Readonly<Record<string, string>>;
  /** Seconds since 1970, and the value as Prometheus writes it. */
  readonly values: readonly (readonly [number, string])[];
}

/** A real Prometheus that scrapes these nodes once a second. */
export interface PrometheusServer {
  /** The series of a panel for the last seconds. */
  range(query: string, seconds: number): Promise<readonly Series[]>;
  /** The `data` of any other route's answer. */
  get(path: string): Promise<unknown>;
  stop(): Promise<void>;
}

export interface Scraped {
  readonly job: string;
  /** URLs of the agents. */
  readonly nodes: readonly string[];
  readonly ruleFiles: readonly string[];
}

export async function startPrometheus({ job, nodes, ruleFiles }: Scraped): Promise<PrometheusServer> {
  const folder = temporaryFolder();
  const [port = 0] = freePorts(1);
  const config = join(folder, "prometheus.yml");
  // JSON is YAML.
  const settings = {
    global: { scrape_interval: "1s", scrape_timeout: "1s", evaluation_interval: "1s" },
    rule_files: ruleFiles,
    scrape_configs: [{ job_name: job, static_configs: [{ targets: nodes.map((url) => new URL(url).host) }] }],
  };
  writeFileSync(config, JSON.stringify(settings));
  const flags = [`--config.file=${config}`, `--storage.tsdb.path=${join(folder, "tsdb")}`];
  const child = Bun.spawn(["prometheus", ...flags, `--web.listen-address=127.0.0.1:${port}`], {
    stdout: "ignore",
    stderr: "ignore",
  });
  const base = `http://127.0.0.1:${port}`;
  await until("Prometheus is ready", async () => {
    if ((await fetch(`${base}/-/ready`).catch(() => undefined))?.status === 200) return true;
    if (child.exitCode !== null) throw new Error("Prometheus ended before it was ready");
    return false;
  });
  const get = async (path: string): Promise<unknown> => {
    const answer: { readonly status?: string; readonly data?: unknown; readonly error?: string } = Object(
      await (await fetch(`${base}${path}`)).json(),
    );
    if (answer.status !== "success") throw new Error(`Prometheus refused ${path}: ${answer.error ?? ""}`);
    return answer.data;
  };
  // Prometheus is ready some seconds before it knows its targets.
  await until("Prometheus scrapes all nodes", () => hosts(get), { is: (seen) => seen >= nodes.length });
  return {
    get,
    range: async (query, seconds) => {
      const end = Date.now() / 1000;
      const terms = new URLSearchParams({ query, start: String(end - seconds), end: String(end), step: "1" });
      const found: { readonly result?: readonly Series[] } = Object(
        await get(`/api/v1/query_range?${terms.toString()}`),
      );
      return found.result ?? [];
    },
    stop: async () => {
      child.kill("SIGTERM");
      await child.exited;
    },
  };
}

/** Number of nodes that Prometheus has found. */
async function hosts(get: PrometheusServer["get"]): Promise<number> {
  const { result }: { readonly result?: readonly unknown[] } = Object(await get("/api/v1/query?query=up==1"));
  return result?.length ?? 0;
}
