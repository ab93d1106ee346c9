import { afterAll, beforeAll } from "bun:test";
import { describeFolders } from "./folder-tests.ts";
import { holdAddresses } from "./old-folders.ts";

let addresses: Bun.TCPSocketListener;

beforeAll(async () => {
  addresses = await holdAddresses("folders");
}, 300_000);

afterAll(() => addresses.stop());

describeFolders("folders");
