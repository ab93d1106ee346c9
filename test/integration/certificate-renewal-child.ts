// Writes to an HTTPS port without retries, until its input ends. Prints the failures and the last certificates.
import { connect } from "node:tls";

const [host, port, ca] = process.argv.slice(2);
const failures: string[] = [];
const state = { isOver: false };

/** Sends writes on one connection until a response closes it. Returns the name in the server's certificate. */
async function useConnection(isKeptAlive: boolean, pauseMs: number): Promise<string> {
  const socket = connect({ host, port: Number(port), ca, servername: "konsul.test" });
  const request = `PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx`;
  let name = "";
  socket.on("secureConnect", () => {
    name = socket.getPeerCertificate().subject.CN;
    socket.write(request);
  });
  let response = "";
  for await (const chunk of socket) {
    response += String(chunk);
    if (!response.endsWith("stored")) continue;
    if (!isKeptAlive || state.isOver || /connection: close/i.test(response)) return name;
    response = "";
    await Bun.sleep(pauseMs);
    socket.write(request);
  }
  throw new Error("closed without a response");
}

async function write(isKeptAlive: boolean, pauseMs: number): Promise<string> {
  for (;;) {
    const isLast = state.isOver;
    const name = await useConnection(isKeptAlive, pauseMs).catch((cause) => void failures.push(String(cause)));
    if (isLast) return name ?? "";
  }
}

const writers = [...[0, 0, 1, 5, 50].map((pauseMs) => write(true, pauseMs)), write(false, 0), write(false, 0)];
await Bun.stdin.text();
state.isOver = true;
const names = [...new Set(await Promise.all(writers))];
console.log(JSON.stringify({ failures, names }));
