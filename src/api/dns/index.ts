export { startDnsServer, type DnsServer } from "./dns-server.ts";
