import { expect, test } from "bun:test";
import { expandAddressTemplate } from "./address-template.ts";

const at = (name, address, bits, isDefault = false) => ({
  name,
  address,
  bits,
  isDefault,
  flags: name === "lo" ? 0x49 : 0x1003,
});
const OWN = [
  at("lo", "127.0.0.1", 8),
  at("lo", "::1", 128),
  at("eth0", "10.1.2.3", 16, true),
  at("eth0", "2600:1f18::5", 64, true),
  at("eth0", "fe80::1", 64, true),
  at("eth1", "192.168.9.1", 24),
  at("eth1", "203.0.113.7", 24),
  at("eth1", "52.1.1.1", 24),
  at("eth1", "fd00::7", 64),
  at("docker0", "172.17.0.1", 16),
];

// What go-sockaddr 1.0.7 gives for a machine with these addresses.
test.each([
  ["{{ GetPrivateIP }}", "10.1.2.3"],
  ["{{ GetPrivateIPs }}", "10.1.2.3 172.17.0.1 192.168.9.1 fd00::7"],
  ["{{ GetPublicIP }}", "2600:1f18::5"],
  ["{{ GetPublicIPs }}", "52.1.1.1 2600:1f18::5"],
  ['{{ GetInterfaceIP "eth0" }}:80', "10.1.2.3:80"],
  ['{{GetInterfaceIPs "eth1"}}', "192.168.9.1 203.0.113.7 52.1.1.1 fd00::7"],
  ['{{ GetInterfaceIP "^eth" }}', "10.1.2.3"],
  ['{{ GetAllInterfaces | include "name" "^eth" | include "flags" "forwardable|up" | attr "address" }}', "10.1.2.3"],
  [
    '{{ GetAllInterfaces | exclude "type" "IPv6" | sort "-address" | join "address" " " }}',
    "203.0.113.7 192.168.9.1 172.17.0.1 127.0.0.1 52.1.1.1 10.1.2.3",
  ],
  ['{{ GetPrivateInterfaces | include "network" "192.168.0.0/16" | attr "name" }}', "eth1"],
  ['{{ GetPrivateInterfaces | exclude "type" "ipv6" | join "address" "," }}', "10.1.2.3,172.17.0.1,192.168.9.1"],
  ['{{ GetAllInterfaces | exclude "rfc" "6890" | join "address" " " }}', "2600:1f18::5 52.1.1.1"],
  [
    '{{ GetAllInterfaces | exclude "name" "docker.*|lo" | include "type" "IPv4" | sort "address" | limit 1 | join "address" " " }}',
    "10.1.2.3",
  ],
  ['{{ GetAllInterfaces | unique "name" | sort "name" | offset 1 | join "name" " " }}', "eth0 eth1 lo"],
  ['{{ GetDefaultInterfaces | include "type" "IPv4" | attr "address" }}', "10.1.2.3"],
  ['127.0.0.1 {{ GetInterfaceIP "eth9" }}', "127.0.0.1 "],
  [" {{- GetPrivateIP -}} :80", "10.1.2.3:80"],
  ['{{ GetPrivateIP | printf "%s:8500" }}', "10.1.2.3:8500"],
  ['{{ GetAllInterfaces | include "size" "16" | join "name" " " }}', "eth0 docker0"],
  ['{{ GetDefaultInterfaces | include "flags" "global unicast" | join "address" " " }}', "10.1.2.3 2600:1f18::5"],
  ['{{ GetAllInterfaces | exclude "flags" "up|broadcast" | join "address" " " }}', "127.0.0.1 ::1"],
  ['{{ printf "1.2.3.4 ::1" }}', "1.2.3.4 ::1"],
])("%s", (template, text) => expect(expandAddressTemplate(template, OWN)).toBe(text));

test.each([
  ["{{ GetPrivatIP }}", "GetPrivatIP is not supported"],
  ['{{ GetAllInterfaces | include "flags" "fast" | attr "address" }}', '"fast" is not an interface flag'],
  ['{{ GetAllInterfaces | include "network" "10" | attr "address" }}', "is not a network"],
])("%s is rejected: %s", (template, why) => expect(() => expandAddressTemplate(template, OWN)).toThrow(why));

test.each(['{{ . | attr "address" }}', '{{attr "address" .}}'])("range repeats %s for each address", (body) => {
  const template = `a {{range GetAllInterfaces | include "name" "^eth" | include "type" "IPv4" | limit 2}}${body} {{end}}b`;
  expect(expandAddressTemplate(template, OWN)).toBe("a 10.1.2.3 192.168.9.1 b");
});
