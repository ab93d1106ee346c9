import { median, say } from "./bench.ts";
import { openApp, type App } from "./in-memory-app.ts";

const WARM_UP = 300;
const WRITES_AT_ONCE = 32;

/** Requests that pass the tracing hooks. Without tracing, requests by path alone would pass none. */
const LOADS: Readonly<Record<string, (app: App) => Promise<unknown>>> = {
  reads: async (app) => {
    for (let at = 0; at < 50; at += 1) await app.fetch(new Request("http://localhost/kv?key=k"));
  },
  writes: async (app) => Promise.all(Array.from({ length: WRITES_AT_ONCE }, async () => app.fetch(put()))),
};

function put(): Request {
  return new Request("http://localhost/kv?key=k", { method: "PUT", body: "vvvvvvvvvvvvvvvv" });
}

/** The sources, in the order of their loading. Prints the median times of their slices. */
const [rounds = "0", ...roots] = process.argv.slice(2);
const apps: App[] = [];
for (const root of roots) apps.push(await openApp(root));
for (const [name, load] of Object.entries(LOADS)) {
  const times = roots.map((): number[] => []);
  for (let round = -WARM_UP; round < Number(rounds); round += 1) {
    for (let turn = 0; turn < apps.length; turn += 1) {
      // Each source goes first equally often.
      const at = (turn + Math.abs(round)) % apps.length;
      const [app, took] = [apps[at], times[at]];
      if (app === undefined || took === undefined) continue;
      const from = Bun.nanoseconds();
      await load(app);
      if (round >= 0) took.push(Bun.nanoseconds() - from);
    }
  }
  say(JSON.stringify({ load: name, medians: times.map(median) }));
}
process.exit(0);
