import { say } from "./bench.ts";
import type * as startModule from "../../src/agent/server/start-node.ts";
import type * as clockModule from "../../src/agent/system-clock.ts";
import type { App } from "../../src/api/http/index.ts";
import { Budget } from "../../src/base/index.ts";
import { loadConfig } from "../../src/config/index.ts";
import type * as telemetry from "../../src/telemetry/index.ts";

export type { App };

/** A single node in memory from this source, ready, without a port. */
export async function openApp(root: string, environment = {}): Promise<App> {
  const start: typeof startModule = await import(`${root}/src/agent/server/start-node.ts`);
  const time: typeof clockModule = await import(`${root}/src/agent/system-clock.ts`);
  const { createLogger, Metrics }: typeof telemetry = await import(`${root}/src/telemetry/index.ts`);
  const config = loadConfig({ flags: new Map(), environment });
  if (!config.ok) throw new Error("the defaults are no mistake");
  const clock = time.createSystemClock();
  let app: App | undefined;
  const started = await start.startNode({
    config: config.value,
    clock,
    logger: createLogger({ level: "error", format: "text", now: () => clock.wall(), write: say }),
    isDev: true,
    recentLines: () => [],
    reloadSettings: async () => undefined,
    server: {
      port: 0,
      serve: (given) => {
        app = given;
      },
      renewCertificates: () => undefined,
      stop: async () => Promise.resolve(),
    },
    budget: new Budget({ clock, limitOf: () => Infinity, onRejection: () => undefined }),
    files: { metrics: new Metrics(), http: undefined, peer: undefined },
    distrust: undefined,
    onWaiting: () => undefined,
  });
  if (!started.ok || app === undefined) throw new Error(started.ok ? "nothing serves" : started.error);
  while ((await app.fetch(new Request("http://localhost/kv/k", { method: "PUT" }))).status !== 200) await Bun.sleep(5);
  return app;
}
