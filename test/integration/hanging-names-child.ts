// Runs with DNS settings of its own, whose path is the argument. See hanging-names.test.ts.
import { writeFileSync } from "node:fs";
import { AllowedNetworks } from "../../src/check/allowed-networks.ts";
import { createProbe } from "../../src/check/probe.ts";
import { checkDefinition } from "../../src/fsm/index.ts";
import { dial } from "../../src/transport/sockets.ts";

const probe = createProbe({ networks: new AllowedNetworks([{ address: "127.0.0.0", bits: 8 }]), runsScripts: false });
const listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => undefined } });
const check = async (host: string) =>
  (await probe(checkDefinition({ kind: "tcp", target: `${host}:${listener.port}`, timeoutMs: 3000 }))).status;

await Bun.udpSocket({ hostname: "127.0.0.153", port: 53 });
for (let at = 0; at < 100; at += 1) void check(`silent-${at}.test`);
await Bun.sleep(100);
console.log(`hosts file: ${await check("localhost")}`);
/** As a server dials another one. */
const reach = async (host: string) =>
  new Promise<string>((resolve) => {
    const connection = { isClosed: false, onOpen: () => resolve("reached") };
    const onFailure = ({ message }: { readonly message: string }): void => resolve(message);
    dial({ host, port: listener.port }, Object(connection), { tls: undefined, onFailure });
  });
for (let at = 0; at < 20; at += 1) void reach(`silent-server-${at}.test`);
await Bun.sleep(100);
const late = Bun.sleep(3000).then(() => "late");
console.log(`other server: ${await Promise.race([reach("localhost"), late])}`);

// A DNS server at which every name has the address 127.0.0.1.
await Bun.udpSocket({
  hostname: "127.0.0.154",
  port: 53,
  socket: {
    data: (socket, query, port, address) => {
      const question = query.subarray(12, query.indexOf(0, 12) + 5);
      const isV4 = question.at(-3) === 1;
      const head = [query[0] ?? 0, query[1] ?? 0, 0x81, 0x80, 0, 1, 0, isV4 ? 1 : 0, 0, 0, 0, 0];
      const answer = isV4 ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, 127, 0, 0, 1] : [];
      socket.send(Buffer.from([...head, ...question, ...answer]), port, address);
    },
  },
});
writeFileSync(process.argv[2] ?? "", "nameserver 127.0.0.154\n");
console.log(`new DNS server: ${await check("any.test")}`);
process.exit(0);
