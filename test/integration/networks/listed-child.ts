// Resolves a name of the hosts file while the name server is silent. See names.test.ts.
import { resolveName } from "../../../src/transport/index.ts";
import { startNameServer } from "../../name-server.ts";

(await startNameServer("127.0.53.1")).fail("silent");
console.log(JSON.stringify(await resolveName("listed.local")));
process.exit(0);
