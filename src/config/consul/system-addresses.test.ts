import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../../../test/requires.ts";
import { systemAddresses } from "./system-addresses.ts";

test("all addresses that the runtime knows are listed", () => {
  const known = Object.values(networkInterfaces()).flatMap((all) => all.map(({ cidr }) => cidr));
  expect(systemAddresses().map(({ address, bits }) => `${address}/${bits}`)).toEqual(expect.arrayContaining(known));
});

test.if(requires("root", "ip", "network namespaces"))("an interface without a carrier is listed", () => {
  const script = `import { expandAddressTemplate, interfaceAddresses } from "${join(import.meta.dir, "index.ts")}";
    console.log(expandAddressTemplate('{{ GetInterfaceIP "docker0" }} {{ GetPrivateIP }}', interfaceAddresses()));`;
  // Its peer stays down.
  const link =
    "ip link add docker0 type veth peer other; ip address add 172.17.0.1/16 dev docker0; ip link set docker0 up";
  const { stdout } = Bun.spawnSync([
    "unshare",
    "--net",
    "sh",
    "-ec",
    `${link}; "$0" -e "$1"`,
    process.execPath,
    script,
  ]);
  expect(stdout.toString()).toBe("172.17.0.1 172.17.0.1\n");
});
