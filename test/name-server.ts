const RESPONSE_CODES = { works: 0, SERVFAIL: 2, NXDOMAIN: 3, NOTIMP: 4, REFUSED: 5 };

/** The ways in which a name server fails. */
export const FAILURES = ["stopped", "silent", "SERVFAIL", "REFUSED", "NOTIMP", "NXDOMAIN"] as const;

/** A name server on port 53 that gives a TTL of 600 s, as Docker's does. `names` maps a first label to an IPv4 address. */
export async function startNameServer(hostname: string, names = new Map<string, string>(), forOthers = "NXDOMAIN") {
  let state: "works" | (typeof FAILURES)[number] = "works";
  const server = await Bun.udpSocket({
    hostname,
    port: 53,
    socket: {
      data: (socket, query, port, from) => {
        if (state === "silent") return;
        const question = query.subarray(12, query.indexOf(0, 12) + 5);
        const address = names.get(question.toString("latin1", 1, 1 + question[0]).toLowerCase());
        const code = RESPONSE_CODES[state === "works" && address === undefined ? forOthers : state];
        const hasRecord = code === 0 && question.at(-3) === 1;
        const head = [query[0], query[1], 0x81, 0x80 + code, 0, 1, 0, hasRecord ? 1 : 0];
        const record = hasRecord ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 2, 0x58, 0, 4, ...address.split(".").map(Number)] : [];
        socket.send(Buffer.from([...head, 0, 0, 0, 0, ...question, ...record]), port, from);
      },
      // A client that has given up makes the next response fail.
      error: () => undefined,
    },
  });
  const fail = (failure: (typeof FAILURES)[number]): void => {
    state = failure;
    if (failure === "stopped") server.close();
  };
  return { names, fail };
}
