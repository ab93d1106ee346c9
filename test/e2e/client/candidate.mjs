// An application on the packed client, for any runtime. It prints one JSON line for each thing that it sees.
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Konsul } from "konsul-client";

const id = process.env.CANDIDATE;
const print = (line) => console.log(JSON.stringify(line));
const konsul = new Konsul({ timeout: "20s", onError: () => {} });
let isWriting = true;
process.once("SIGUSR2", () => (isWriting = false));
process.once("SIGTERM", () => void konsul.close());

async function write() {
  for (let count = 1; isWriting; count += 1) {
    await konsul.kv.update("count", (entry) => String(Number(entry?.value ?? 0) + 1));
    await konsul.kv.transaction(["app/a", "app/b"].map((key) => ({ op: "set", key, value: `${id}-${count}` })));
    print({ count });
    await sleep(100);
  }
  print({ hasWritten: true });
}

async function watch() {
  for await (const entries of konsul.kv.watch({ prefix: "app/" })) {
    const [a, b] = [entries.get("app/a"), entries.get("app/b")];
    print({ a: a?.value, b: b?.value, index: a?.modifyIndex ?? 0 });
  }
}

async function lead({ signal, fencingToken }) {
  for (;;) {
    // In this order, the line is true even if the process is frozen in between: it was the leader at that time.
    const time = Date.now();
    if (signal.aborted) return print({ steppedDown: fencingToken });
    print({ fencingToken, time });
    await sleep(20);
  }
}

await konsul.services.register({ name: "candidate", id, address: "127.0.0.1", port: 1, ttl: "3s" });
await Promise.all([write(), watch(), konsul.lead("leader", { ttl: "3s", value: id }, lead)]);
