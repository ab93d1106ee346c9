// The services that the checks meet: one for each protocol and state, on all addresses of the host.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer as createHttp } from "node:http";
import { createSecureServer, createServer as createHttp2 } from "node:http2";
import { createServer as createHttps } from "node:https";
import { createServer as createTcp } from "node:net";

export const TIMEOUT_MS = 12_000;
/** More than a check would have if two addresses shared its timeout. */
const SLOW_MS = TIMEOUT_MS / 2 + 200;

const ANY = ["healthy", "on IPv4 only", "slow", "failing", "refusing", "silent"];
const CERTIFICATES = ["expired", "self-signed", "for another name", "demanding a certificate"];
export const STATES = {
  http: [...ANY, "busy", "redirecting", "redirecting for ever"],
  https: [...ANY, "redirecting", ...CERTIFICATES],
  grpc: ANY,
  "grpc with TLS": [...ANY, ...CERTIFICATES],
  udp: ["healthy", "on IPv4 only", "slow", "refusing", "silent"],
};

/** `tls`: the certificate for each state that has its own, and for `healthy`. */
export async function serve(protocol: string, state: string, { port, hasIpv6, tls, ca }) {
  if (state === "refusing") return;
  const host = hasIpv6 && state !== "on IPv4 only" ? "::" : "0.0.0.0";
  const later = (respond: () => void) => setTimeout(respond, state === "slow" ? SLOW_MS : 0);
  if (protocol === "udp") {
    // A response must come from the address that was asked, so each has its own socket.
    const hosts = ["127.0.0.1", "127.0.0.11", "127.0.0.12", "127.0.0.13", ...(host === "::" ? ["::1"] : [])];
    for (const one of hosts) await serveUdp(one, port, state === "silent" ? () => undefined : later);
    return;
  }
  const demands = state === "demanding a certificate" && { ca, requestCert: true, rejectUnauthorized: true };
  const secure = { ...(tls[state] ?? tls.healthy), ...demands };
  const onRequest = (request, response) => later(() => respondByHttp(state, request, response));
  const onStream = (stream) =>
    later(() =>
      respondByGrpc(
        state,
        stream.on("error", () => undefined),
      ),
    );
  const server = {
    silent: () => createTcp((socket) => socket.on("error", () => undefined).resume()),
    http: () => createHttp(onRequest),
    https: () => createHttps(secure, onRequest),
    grpc: () => createHttp2().on("stream", onStream),
    "grpc with TLS": () => createSecureServer(secure).on("stream", onStream),
  }[state === "silent" ? state : protocol]();
  await once(server.listen({ host, port, backlog: 4096 }), "listening");
}

async function serveUdp(host: string, port: number, later) {
  const socket = createSocket(host === "::1" ? "udp6" : "udp4").on("error", () => undefined);
  socket.on("message", (_, from) => later(() => socket.send("ok", from.port, from.address, () => undefined)));
  await once(socket.bind(port, host), "listening");
}

function respondByHttp(state: string, request, response) {
  const isRedirected = state === "redirecting for ever" || (state === "redirecting" && request.url === "/");
  if (isRedirected) response.writeHead(302, { location: "/moved" }).end();
  else response.writeHead({ failing: 500, busy: 429 }[state] ?? 200).end("text");
}

function respondByGrpc(state: string, stream) {
  if (stream.destroyed) return;
  stream.resume().respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(Buffer.from([0, 0, 0, 0, 2, 8, state === "failing" ? 2 : 1]));
}
