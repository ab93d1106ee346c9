import { connect } from "node:net";
import { expect, test } from "bun:test";
import { Connection } from "./connection.ts";
import { listen } from "./sockets.ts";
import { make } from "./testing/make-certificate.ts";
import { clock } from "./testing/peers.ts";

test.each([
  ["that has given up is not blamed for its certificate", "", []],
  ["that speaks no TLS is", "this is not a TLS record", ["certificate"]],
])("a caller %s", async (_name, sent, expected) => {
  const { cert, key } = await make("server", undefined);
  const [reasons, closed] = [[], Promise.withResolvers()];
  const events = { onRejected: (_, reason) => reasons.push(reason), onClosed: closed.resolve };
  const accept = (remote) => new Connection({}, { remote, clock, events });
  using listener = listen({ host: "127.0.0.1", port: 0 }, { ca: cert, cert, key, isAutomatic: true }, accept);
  connect(listener.port, "127.0.0.1")
    .on("error", () => undefined)
    .end(sent);
  await closed.promise;
  expect(reasons).toEqual(expected);
});
