import { describe, expect, test } from "bun:test";
import {
  CHECKING_DISABLED,
  decode,
  DNSSEC_OK,
  encode,
  RECURSION_DESIRED,
  type Answer as PacketAnswer,
} from "dns-packet";
import { createPrng, type Prng } from "../../base/index.ts";
import { readQuery, type Query } from "./read-query.ts";
import { RCODE, TYPE, type ResourceRecord } from "./record-types.ts";
import { AnswerWriter } from "./write-answer.ts";

/** A question as another implementation writes it. */
function question(name: string, type: "A" | "SRV" = "A", udpPayloadSize?: number): Uint8Array {
  const additionals =
    udpPayloadSize === undefined
      ? []
      : [{ type: "OPT" as const, name: ".", udpPayloadSize, flags: 0, options: [], extendedRcode: 0, ednsVersion: 0 }];
  return encode({ type: "query", id: 7, flags: RECURSION_DESIRED, questions: [{ type, name }], additionals });
}

function queryOf(bytes: Uint8Array): Query {
  const query = readQuery(bytes);
  if (query === undefined || "rcode" in query) throw new Error("This is no question");
  return query;
}

const LETTERS = "abcdefghijklmnopqrstuvwxyzABC0123-_";

function randomName(prng: Prng): readonly string[] {
  const label = (): string =>
    Array.from({ length: prng.between(1, 12) }, () => LETTERS[prng.between(0, LETTERS.length)]).join("");
  return [...Array.from({ length: prng.between(0, 4) }, label), prng.pick(["service", "node"]), "consul"];
}

function randomRecord(prng: Prng): ResourceRecord {
  const head = { name: randomName(prng), ttlSeconds: prng.between(0, 2 ** 31) };
  const bytes = (length: number): Uint8Array => Uint8Array.from({ length }, () => prng.between(0, 256));
  return prng.pick([
    () => ({ ...head, type: TYPE.a, address: bytes(4) }),
    () => ({ ...head, type: TYPE.aaaa, address: bytes(16) }),
    () => ({
      ...head,
      type: TYPE.srv,
      weight: prng.between(0, 65_536),
      port: prng.between(0, 65_536),
      target: randomName(prng),
    }),
    () => ({ ...head, type: TYPE.cname, target: randomName(prng) }),
    () => ({ ...head, type: TYPE.txt, texts: [randomName(prng).join("=")] }),
  ])();
}

/** The same record as the other implementation reads it. */
function asRead(record: ResourceRecord): Partial<PacketAnswer> {
  const { name, ttlSeconds: ttl } = record;
  const head = { name: name.join("."), ttl };
  if (record.type === TYPE.a) return { ...head, type: "A", data: record.address.join(".") };
  if (record.type === TYPE.cname) return { ...head, type: "CNAME", data: record.target.join(".") };
  if (record.type !== TYPE.srv) return head;
  const { weight, port, target } = record;
  return { ...head, type: "SRV", data: { priority: 1, weight, port, target: target.join(".") } };
}

describe("DNS messages", () => {
  test("another implementation reads the same records, whatever names are repeated (seed 11)", () => {
    const prng = createPrng(11);
    const writer = new AnswerWriter();
    for (let round = 0; round < 100; round += 1) {
      const asked = randomName(prng).join(".");
      const query = queryOf(question(asked));
      const answers = Array.from({ length: prng.between(0, 12) }, () => randomRecord(prng));
      const additional = Array.from({ length: prng.between(0, 5) }, () => randomRecord(prng));
      const answer = { rcode: RCODE.noError, isAuthoritative: true, answers, authority: [], additional };
      const read = decode(Buffer.from(writer.write(query, answer, { bytesMax: 65_535, isRecursive: false })));
      expect(read.questions).toEqual([{ name: asked, type: "A", class: "IN" }]);
      expect(read.answers).toMatchObject(answers.map(asRead));
      expect(read.additionals).toMatchObject(additional.map(asRead));
      expect([read.id, read.flag_aa, read.flag_rd, read.flag_tc]).toEqual([7, true, true, false]);
    }
  });

  test("an answer never exceeds its limit, says when it was cut, and keeps what it holds whole (seed 12)", () => {
    const prng = createPrng(12);
    const writer = new AnswerWriter();
    let cut = 0;
    for (let round = 0; round < 100; round += 1) {
      const query = queryOf(question("web.service.consul", "SRV", prng.chance(0.5) ? undefined : 1232));
      const answers = Array.from({ length: prng.between(1, 40) }, () => randomRecord(prng));
      const additional = answers.map((): ResourceRecord => randomRecord(prng));
      const bytesMax = prng.between(512, 2000);
      const answer = { rcode: RCODE.noError, isAuthoritative: true, answers, authority: [], additional };
      const bytes = writer.write(query, answer, { bytesMax, isRecursive: false });
      expect(bytes.length).toBeLessThanOrEqual(bytesMax);
      const read = decode(Buffer.from(bytes));
      const kept = read.answers ?? [];
      expect(kept).toMatchObject(answers.slice(0, kept.length).map(asRead));
      expect(read.flag_tc).toBe(kept.length < answers.length);
      if (read.flag_tc) cut += 1;
      const others = (read.additionals ?? []).filter(({ type }) => type !== "OPT");
      if (read.flag_tc) expect(others).toEqual([]);
    }
    expect(cut).toBeGreaterThan(20);
  });

  test("damaged questions get an outcome or nothing, and never an exception (seed 13)", () => {
    const prng = createPrng(13);
    const outcomes = new Set<string>();
    // Each kind of outcome comes up, which is compared below.
    for (let round = 0; round < 5000; round += 1) {
      const bytes = question(randomName(prng).join("."), "A", 1232).slice();
      for (let flips = prng.between(1, 6); flips > 0; flips -= 1)
        bytes[prng.between(0, bytes.length)] = prng.between(0, 256);
      const query = readQuery(bytes.slice(0, prng.between(0, bytes.length + 1)));
      outcomes.add(query === undefined ? "nothing" : "rcode" in query ? `outcome ${query.rcode}` : "question");
    }
    expect([...outcomes].toSorted()).toEqual(["nothing", "outcome 1", "outcome 16", "outcome 4", "question"]);
  });

  test("an answer repeats the flags for signatures, and two OPT records are refused", () => {
    const opt = {
      type: "OPT" as const,
      name: ".",
      udpPayloadSize: 1232,
      extendedRcode: 0,
      ednsVersion: 0,
      options: [],
    };
    const asked = (count: number) =>
      encode({
        type: "query",
        id: 7,
        flags: CHECKING_DISABLED,
        questions: [{ type: "A", name: "a.consul" }],
        additionals: Array.from({ length: count }, () => ({ ...opt, flags: DNSSEC_OK })),
      });
    const answer = { rcode: RCODE.noError, isAuthoritative: true, answers: [], authority: [], additional: [] };
    const read = decode(
      Buffer.from(new AnswerWriter().write(queryOf(asked(1)), answer, { bytesMax: 512, isRecursive: false })),
    );
    expect([read.flag_cd, read.additionals]).toMatchObject([true, [{ flag_do: true }]]);
    expect(readQuery(asked(2))).toMatchObject({ rcode: RCODE.formatError });
  });

  test("a name that points to itself ends", () => {
    const bytes = question("a.consul").slice();
    bytes.set([0xc0, 12], 12);
    expect(readQuery(bytes)).toMatchObject({ rcode: RCODE.formatError });
  });

  test("the subnet of a client comes back with scope 0", () => {
    const subnet = Uint8Array.of(0, 8, 0, 7, 0, 1, 24, 9, 10, 0, 1);
    const query = { ...queryOf(question("a.consul")), edns: { udpBytesMax: 1232, subnet } };
    const answer = { rcode: RCODE.noError, isAuthoritative: true, answers: [], authority: [], additional: [] };
    const bytes = new AnswerWriter().write(query, answer, { bytesMax: 512, isRecursive: false });
    expect(bytes.slice(-11)).toEqual(Uint8Array.of(0, 8, 0, 7, 0, 1, 24, 0, 10, 0, 1));
  });
});
