// Dials a name whose first address accepts only after the second has. Prints what the connection hears. See addresses.test.ts.
import { dial } from "../../../src/transport/sockets.ts";
import { make } from "../../../src/transport/testing/make-certificate.ts";

const { cert, key } = await make("server", undefined);
const tls = JSON.parse(process.argv[2]) ? { ca: cert, cert, key, isAutomatic: true } : undefined;
const lateClosed = Promise.withResolvers();
const socket = { data: () => undefined };
Bun.listen({ hostname: "127.0.0.10", port: 7000, socket: { ...socket, close: () => lateClosed.resolve() } });
Bun.listen({ hostname: "127.0.0.11", port: 7000, socket, ...(tls && { tls: { cert, key } }) });
await Bun.$`iptables --wait -A INPUT -d 127.0.0.10 -p tcp --dport 7000 -j DROP`;

const heard: string[] = [];
const opened = Promise.withResolvers();
const connection = {
  isClosed: false,
  onSocket: () => undefined,
  onOpen: ({ remoteAddress }) => opened.resolve(heard.push(remoteAddress)),
  onDistrusted: () => heard.push("distrusted"),
  onClose: () => heard.push("closed"),
  onDrain: () => undefined,
  terminate: () => heard.push("terminated"),
};
dial({ host: "two.test", port: 7000 }, connection, { tls, onFailure: ({ message }) => heard.push(message) });
await opened.promise;
await Bun.$`iptables --wait -F INPUT`;
await Promise.race([lateClosed.promise, Bun.sleep(60_000).then(() => heard.push("the late socket stays open"))]);
console.log(JSON.stringify(heard));
process.exit(0);
