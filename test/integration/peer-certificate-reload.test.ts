import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { TlsFiles } from "../../src/agent/tls-files.ts";
import { createLogger, Metrics } from "../../src/telemetry/index.ts";
import { make } from "../../src/transport/testing/make-certificate.ts";
import { forSeeds } from "../fuzz.ts";

const folder = mkdtempSync(join(tmpdir(), "konsul-tls-files-"));
afterAll(() => rmSync(folder, { recursive: true }));

const NAMES = [{ type: "dns", value: "node" }];
const SERVER_AUTH = "1.3.6.1.5.5.7.3.1";
const LONG = { days: 100 };
const [root, next, stranger] = await Promise.all(
  ["root", "next", "stranger"].map(async (name) => make(name, undefined, [], LONG)),
);
const middle = await make("middle", root, [], LONG);

/** `anchors` lists the CAs against which the pair works. */
async function pairOf(issuer, anchors, { chain = [], names = NAMES, ...more } = {}) {
  const { cert, key } = await make("node", issuer, names, { ...LONG, ...more });
  return { cert: [cert, ...chain.map((one) => one.cert)].join("\n"), key, anchors };
}
const below = async (issuer) => pairOf(issuer, [], { chain: [issuer] });

const ended = await make("gap", root, [], { beginsInDays: -2, days: -1 });
const resumed = await make("gap", root, [], { ...LONG, beginsInDays: 1, keys: ended.keys });

const FIRST = await pairOf(root, [root]);
const PAIRS = [
  FIRST,
  await pairOf(root, [root]),
  await pairOf(next, [next]),
  await pairOf(middle, [root, middle], { chain: [middle] }),
  await pairOf(middle, [middle]),
  await pairOf(stranger, []),
  await pairOf(await make("root", undefined, [], LONG), []),
  await pairOf(root, [], { uses: [SERVER_AUTH] }),
  await pairOf(root, [], { beginsInDays: 1 }),
  await pairOf(root, [], { beginsInDays: -2, days: -1 }),
  await below(await make("early", root, [], { ...LONG, beginsInDays: 1 })),
  await below(await make("for servers", root, [], { ...LONG, uses: [SERVER_AUTH] })),
  await below(await make("no CA", root, NAMES, LONG)),
  await pairOf(ended, [], { chain: [ended, resumed] }),
  await pairOf(root, [], { names: [{ type: "dns", value: "another" }] }),
];
const CA_FILES = [[root], [next], [root, next], [middle], [next, middle]];
const textOf = (authorities) => authorities.map(({ cert }) => cert).join("\n");
const blocksOf = (pem) => pem.replaceAll(/\s/g, "");

function openPort(first, { use = "peer", wall = Date.now } = {}) {
  const write = (files) => {
    for (const [name, text] of Object.entries(files)) if (name !== "anchors") writeFileSync(join(folder, name), text);
  };
  write(first);
  const { value: files } = TlsFiles.open({
    use,
    uses: ["serverAuth", "clientAuth"],
    requiredName: () => "node",
    paths: { caFile: join(folder, "ca"), certFile: join(folder, "cert"), keyFile: join(folder, "key") },
    clock: { now: () => 0, at: () => ({ cancel: () => undefined }), wall },
    logger: createLogger({ level: "error", format: "text", now: Date.now, write: () => undefined }),
    metrics: new Metrics(),
  });
  files.stop();
  /** Returns the number of the pair in use, and whether the status reports a rejection. */
  const change = async (changed) => {
    write(changed);
    await files.reload();
    return [PAIRS.findIndex(({ cert }) => blocksOf(cert) === blocksOf(files.current.cert)), files.isRejected];
  };
  return { files, change };
}

test("with files that change in any order, the peer port has a working pair, or reports why not", async () => {
  await forSeeds(25, async (random) => {
    const { files, change } = openPort({ ...FIRST, ca: root.cert });
    const disk = { cert: FIRST, key: FIRST, ca: [root] };
    let used = FIRST;
    let trusted = disk.ca;
    for (let step = 0; step < 6; step += 1) {
      const pair = random.pick(random.chance(0.5) ? PAIRS.slice(0, 5) : PAIRS);
      const ca = random.chance(0.1) ? undefined : random.pick(CA_FILES);
      const names = ["cert", "key", "ca"].filter(() => random.chance(0.85));
      while (names.length > 0) {
        const [name] = names.splice(random.between(0, names.length), 1);
        disk[name] = name === "ca" ? ca : pair;
        trusted = disk.ca ?? trusted;
        const anchors = trusted;
        const works = (one) => one.anchors.some((anchor) => anchors.includes(anchor));
        const isValid = disk.ca !== undefined && disk.cert === disk.key;
        if (isValid && (works(disk.cert) || !works(used))) used = disk.cert;
        const text = name === "ca" ? textOf(ca ?? [{ cert: "damaged" }]) : pair[name];
        expect(await change({ [name]: text })).toEqual([PAIRS.indexOf(used), !isValid || !works(disk.cert)]);
        expect([files.current.ca, files.current.key].map(blocksOf)).toEqual([textOf(trusted), used.key].map(blocksOf));
      }
    }
  });
});

test("a certificate that begins later is taken by a later poll", async () => {
  let aheadMs = 0;
  const { change } = openPort({ ...FIRST, ca: root.cert }, { wall: () => Date.now() + aheadMs });
  expect(await change(PAIRS[8])).toEqual([0, true]);
  aheadMs = 2 * 86_400_000;
  expect(await change({})).toEqual([8, false]);
});

test("an agent whose CA file never had its issuer starts and renews, and so does the HTTP port with any pair", async () => {
  expect(await openPort({ ...FIRST, ca: next.cert }).change(PAIRS[1])).toEqual([1, false]);
  expect(await openPort({ ...FIRST, ca: root.cert }, { use: "http" }).change(PAIRS[5])).toEqual([5, false]);
});

test("the removal of the agent's own CA is reported, whether it had that at its start or later", async () => {
  expect(await openPort({ ...FIRST, ca: root.cert }).change({ ca: next.cert })).toEqual([0, true]);
  const { change } = openPort({ ...FIRST, ca: next.cert });
  expect([await change({ ca: root.cert }), await change({ ca: next.cert })]).toEqual([
    [0, false],
    [0, true],
  ]);
});
