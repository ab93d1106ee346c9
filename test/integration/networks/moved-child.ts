// Moves a name while others fail at the first name server and hang at the second. See names.test.ts.
import { resolveName } from "../../../src/transport/index.ts";
import { startNameServer } from "../../name-server.ts";
import { until } from "../../until.ts";

const { names } = await startNameServer("127.0.53.1", new Map([["web", "127.0.1.1"]]), "SERVFAIL");
(await startNameServer("127.0.53.2")).fail("silent");
await resolveName("web.test");
for (let at = 0; at < 20; at += 1) resolveName(`broken-${at}.test`).catch(() => undefined);
// Its response comes after those of the broken names, which are queued by then.
await Bun.dns.lookup("last.test").catch(() => undefined);
names.set("web", "127.0.1.2");
const moved = await until("the move is followed", async () => resolveName("web.test"), { equals: ["127.0.1.2"] });
console.log(JSON.stringify(moved));
process.exit(0);
