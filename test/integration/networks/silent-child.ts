// Resolves a name while the first name server fails and the second is silent. See names.test.ts.
import { resolveName } from "../../../src/transport/index.ts";
import { startNameServer } from "../../name-server.ts";

(await startNameServer("127.0.53.1")).fail("SERVFAIL");
(await startNameServer("127.0.53.2")).fail("silent");
console.log(JSON.stringify(await resolveName("web.test").catch(({ code }) => code)));
process.exit(0);
