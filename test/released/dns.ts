// Repeats the recorded DNS questions and compares the answers.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect } from "node:net";
import { decode, encode, RECURSION_DESIRED, streamDecode, streamEncode } from "dns-packet";

export async function askDns({ name, type = "A", edns, tcp }, port: number) {
  const additionals = edns === undefined ? [] : [{ type: "OPT", name: ".", udpPayloadSize: edns }];
  const question = { type: "query", id: 1, flags: RECURSION_DESIRED, questions: [{ name, type }], additionals };
  const answer = await (tcp ? overTcp(question, port) : overUdp(question, port));
  const textsOf = (records) => records.filter((one) => one.type !== "OPT").map(textOf);
  return {
    code: answer.rcode,
    flags: ["aa", "tc", "rd"].filter((flag) => answer[`flag_${flag}`]).join(" "),
    answer: textsOf(answer.answers),
    authority: textsOf(answer.authorities),
    additional: textsOf(answer.additionals),
  };
}

async function overUdp(question, port: number) {
  const socket = createSocket("udp4");
  socket.send(encode(question), port, "127.0.0.1");
  const [bytes] = await once(socket, "message");
  socket.close();
  return decode(bytes);
}

async function overTcp(question, port: number) {
  const socket = connect(port, "127.0.0.1");
  socket.write(streamEncode(question));
  let bytes = Buffer.alloc(0);
  for await (const chunk of socket) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > 2 && bytes.length >= bytes.readUInt16BE(0) + 2) break;
  }
  return streamDecode(bytes);
}

/** As in a zone file. The serial of a SOA record is a time, and stands as `*`. */
function textOf({ name, ttl, type, data }) {
  const written = {
    A: () => data,
    AAAA: () => inFull(data),
    SRV: () => `${data.priority} ${data.weight} ${data.port} ${data.target}.`,
    TXT: () => data.map((one) => JSON.stringify(String(one))).join(" "),
    SOA: () => `${data.mname}. ${data.rname}. * ${data.refresh} ${data.retry} ${data.expire} ${data.minimum}`,
  }[type];
  return `${name}. ${ttl} ${type} ${written?.() ?? `${data}.`}`;
}

function inFull(address: string) {
  const [before, after = []] = address.split("::").map((half) => half.split(":").filter((group) => group !== ""));
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => "0");
  return [...before, ...zeros, ...after].map((group) => group.padStart(4, "0")).join(":");
}

/** Records have no order. There may be more of them, except among the answers, where `*` is any one record. */
export function dnsDifferences({ name, dns: was }, is) {
  const sectionOf = (section: string) =>
    was[section]
      .filter((one) => one !== "*" && !is[section].includes(one))
      .map((one) => `no ${section} "${one}" in ${is[section]}`);
  return [
    ...["code", "flags"].filter((part) => was[part] !== is[part]).map((part) => `was ${was[part]}, is ${is[part]}`),
    ...(was.answer.length === is.answer.length ? [] : [`had ${was.answer.length} answers, has ${is.answer.length}`]),
    ...["answer", "authority", "additional"].flatMap(sectionOf),
  ].map((difference) => `${name}: ${difference}`);
}
