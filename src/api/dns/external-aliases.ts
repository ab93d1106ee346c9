import { copyBytes } from "../../base/index.ts";
import type { Answer } from "./answer.ts";
import { rcodeOf } from "./exchange.ts";
import { Malformed, readName, u16 } from "./read-name.ts";
import { RCODE, TYPE, type Name, type ResourceRecord } from "./record-types.ts";
import type { Recursors } from "./recursors.ts";

/** Resolves a CNAME into another domain, since most clients do not do that themselves. */
export async function resolveExternalAlias(answer: Answer, type: number, recursors: Recursors): Promise<Answer> {
  if (answer.alias === undefined) return answer;
  const question = questionFor(answer.alias, type === TYPE.aaaa ? TYPE.aaaa : TYPE.a);
  const overUdp = await recursors.ask(question, "udp");
  const isCut = overUdp !== undefined && (u16(overUdp, 2) & 0x0200) !== 0;
  const given = isCut ? await recursors.ask(question, "tcp") : overUdp;
  // Without an answer, the alias is still right.
  if (given === undefined) return answer;
  const rcode = rcodeOf(given) === RCODE.noSuchName ? RCODE.noSuchName : answer.rcode;
  return { ...answer, rcode, answers: [...answer.answers, ...addressesIn(given)] };
}

/** Builds a query with the RD flag. */
function questionFor(name: Name, type: number): Uint8Array {
  const labels = name.map((label) => Buffer.from(String.fromCharCode(label.length) + label, "latin1"));
  const head = Uint8Array.of(0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0);
  return Buffer.concat([head, ...labels, Uint8Array.of(0, 0, type, 0, 1)]);
}

/** The addresses in an answer, and the aliases on the way to them. */
function addressesIn(message: Uint8Array): readonly ResourceRecord[] {
  const records: ResourceRecord[] = [];
  try {
    let at = readName(message, 12).next + 4;
    for (let left = u16(message, 6); left > 0; left -= 1) {
      const { name, next } = readName(message, at);
      const type = u16(message, next);
      const ttlSeconds = u16(message, next + 4) * 65_536 + u16(message, next + 6);
      const data = next + 10;
      at = data + u16(message, next + 8);
      if (type === TYPE.cname) records.push({ name, ttlSeconds, type, target: readName(message, data).name });
      else if ((type === TYPE.a && at === data + 4) || (type === TYPE.aaaa && at === data + 16))
        records.push({ name, ttlSeconds, type, address: copyBytes(message, data, at) });
    }
  } catch (cause) {
    if (!(cause instanceof Malformed)) throw cause;
  }
  return records;
}
