import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { createPrng } from "../../src/base/index.ts";
import { storePaths } from "../../src/storage/index.ts";
import { inspectLog } from "../../src/storage/log-inspection.ts";
import { SEED } from "../fuzz.ts";
import { requires } from "../requires.ts";
import { Island } from "./island.ts";
import { bootstrapModel, differenceToHead, LARGE_WORKLOAD, nextStep } from "./log-model.ts";

const IS_LONG = process.env["KONSUL_LONG"] === "1";
const CUTS = IS_LONG ? 300 : 24;
const TEST_MS_MAX = IS_LONG ? 3_600_000 : 900_000;
/** The workload would fill the small file system in a long run. */
const CUTS_PER_FOLDER = 24;
const CONTROL_CUTS = 6;
/**
 * Lets a child write until `acks` writes were acknowledged, then cuts the power. Returns the last acknowledged number.
 */
async function writeAndCut(island: Island, synchronous: "FULL" | "NORMAL", acks: number): Promise<number> {
  const child = Bun.spawn(
    [
      process.execPath,
      join(import.meta.dir, "crash-child.ts"),
      join(island.mount, "data"),
      String(LARGE_WORKLOAD),
      synchronous,
    ],
    { stdout: "pipe", stderr: "ignore" },
  );
  let last = 0;
  let seen = 0;
  let rest = "";
  let isCut = false;
  const decoder = new TextDecoder();
  for await (const bytes of child.stdout) {
    rest += decoder.decode(bytes, { stream: true });
    const lines = rest.split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      // A child writes no more after a failure, so the cut would never come.
      if (line.startsWith("refused") || (line.startsWith("failed") && !isCut)) {
        child.kill("SIGKILL");
        await child.exited;
        throw new Error(line);
      }
      // Acknowledgements at the very moment of the cut count, too.
      if (line.startsWith("ack ")) last = Number(line.slice(4));
      seen += 1;
    }
    if (seen < acks || isCut) continue;
    isCut = true;
    island.cut();
    child.kill("SIGKILL");
  }
  await child.exited;
  return last;
}

/** The transaction that the folder stands at after power is back; -1: it is refused. */
function recover(island: Island): number {
  expect(island.unmount()).toBe(true);
  expect(island.mountAgain()).toBe(true);
  const paths = storePaths({ dataDir: join(island.mount, "data") });
  const found = inspectLog({ paths, snapshots: [], acceptLoss: false, tailBytesMax: Infinity });
  if (found.kind === "pristine") return 0;
  if (found.kind !== "good") return -1;
  let model = bootstrapModel();
  while (model.seq < found.head.seq) model = nextStep(model, LARGE_WORKLOAD, model.seq).after;
  if (found.head.seq > 0) expect(differenceToHead(model, found.head, found.log.entries)).toBeUndefined();
  return found.head.seq;
}

test.if(requires("loop devices"))(
  "a power cut takes nothing acknowledged, and with synchronous=NORMAL it would",
  async () => {
    const island = new Island();
    try {
      expect(island.create()).toBe(true);
      const prng = createPrng(SEED + 39);
      let lost = 0;
      let refused = 0;
      for (let cut = 0; cut < CUTS; cut++) {
        if (cut % CUTS_PER_FOLDER === 0) rmSync(join(island.mount, "data"), { recursive: true, force: true });
        const acked = await writeAndCut(island, "FULL", prng.between(1, 120));
        const found = recover(island);
        refused += Number(found < 0);
        lost += Number(found >= 0 && found < acked);
      }
      let controlLost = 0;
      for (let cut = 0; cut < CONTROL_CUTS; cut++) {
        rmSync(join(island.mount, "data"), { recursive: true, force: true });
        const acked = await writeAndCut(island, "NORMAL", 60);
        controlLost += Number(recover(island) < acked);
      }
      process.stdout.write(
        `power cuts: ${CUTS}, ${lost} lost something, ${refused} refused; control: ${controlLost} of ${CONTROL_CUTS} lost\n`,
      );
      expect([lost, refused]).toEqual([0, 0]);
      expect(controlLost).toBeGreaterThan(0);
    } finally {
      island.destroy();
    }
  },
  TEST_MS_MAX,
);
