// Usage: node client.cjs URL CA_FILE. etcd3 is the usual client for Node.js, built on grpc-js.
const { readFileSync } = require("node:fs");
const { Etcd3 } = require("etcd3");

const COUNT = 30;

async function main([hosts, ca]) {
  const credentials = hosts.startsWith("https") ? { rootCertificate: readFileSync(ca) } : undefined;
  const client = new Etcd3({ hosts, credentials, grpcOptions: { "grpc.max_receive_message_length": -1 } });
  const watcher = await client.watch().prefix("js/").create();
  let events = 0;
  const watched = new Promise((resolve) => watcher.on("put", () => ++events === COUNT && resolve()));
  await Promise.all(Array.from({ length: COUNT }, (_, at) => client.put(`js/${at}`).value("x".repeat(400_000))));
  const listed = Object.keys(await client.getAll().prefix("js/")).length;
  await watched;
  const lease = client.lease(60, { autoKeepAlive: false });
  const renewed = (await lease.keepaliveOnce()).TTL;
  const missing = await client
    .put("js/a")
    .value("")
    .lease("7")
    .exec()
    .catch((error) => error.constructor.name);
  console.log(JSON.stringify({ listed, events, renewed, missing }));
  process.exit(0);
}

void main(process.argv.slice(2));
