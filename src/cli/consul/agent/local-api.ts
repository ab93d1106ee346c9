import { bracketed } from "../../../config/consul/index.ts";
import type { Config } from "../../../config/index.ts";
import { bypassProxyForLoopback, type Target } from "../../index.ts";

const EVERYWHERE: ReadonlyMap<string, string> = new Map([
  ["0.0.0.0", "127.0.0.1"],
  ["::", "::1"],
]);

/** This agent's own HTTP API, used to register the services and run the watches of its configuration files. */
export class LocalApi {
  readonly url: string;
  /** The initial management token; empty: none. */
  readonly bootstrapToken: string;
  readonly tls: Bun.TLSOptions;

  constructor({ hosts, port, tls, acl }: Config) {
    const first = hosts.find((one) => one.startsWith("127.")) ?? hosts[0] ?? "127.0.0.1";
    const host = EVERYWHERE.get(first) ?? first;
    bypassProxyForLoopback([host]);
    this.url = `${tls.isEnabled ? "https" : "http"}://${bracketed(host)}:${port}`;
    this.bootstrapToken = acl.initialManagementToken;
    const { certFile, keyFile } = tls;
    const own = tls.areClientsChecked ? { cert: Bun.file(certFile), key: Bun.file(keyFile) } : {};
    this.tls = { rejectUnauthorized: false, ...own };
  }

  target(token: string, query: Target["query"]): Target {
    return { address: this.url, headers: token === "" ? {} : { "X-Consul-Token": token }, tls: this.tls, query };
  }
}
