import { misspeltCliVariables } from "../../config/index.ts";
import { ConsulClient, VARIABLES } from "../index.ts";
import { string, boolean, type Command, type Flags } from "./declaration.ts";
import { printError } from "./output.ts";
import type { Args } from "./args.ts";

/** Flags of all commands that talk to an agent. */
export const HTTP_FLAGS: Flags = {
  "http-addr": string("address of the agent, or CONSUL_HTTP_ADDR; http://127.0.0.1:8500 by default"),
  token: string("the token, or CONSUL_HTTP_TOKEN"),
  "token-file": string("a file with the token, or CONSUL_HTTP_TOKEN_FILE"),
  "ca-file": string("the CA certificate of the agent, or CONSUL_CACERT"),
  "ca-path": string("a directory of CA certificates, or CONSUL_CAPATH"),
  "client-cert": string("the client certificate, or CONSUL_CLIENT_CERT"),
  "client-key": string("its key, or CONSUL_CLIENT_KEY"),
  "tls-server-name": string("the name in the agent's certificate, or CONSUL_TLS_SERVER_NAME"),
  datacenter: string("a linked datacenter to use instead of the agent's own"),
  stale: boolean("allows a stale response, even without a leader"),
  namespace: string("must be default, or CONSUL_NAMESPACE"),
  partition: string("must be default, or CONSUL_PARTITION"),
};

/** A command that calls an agent's API. */
interface ApiCommand extends Pick<Command, "name" | "summary"> {
  /** Missing: no arguments. */
  readonly usage?: string;
  /** In addition to the connection and token flags. */
  readonly flags?: Flags;
  readonly run: (client: ConsulClient, args: Args) => ReturnType<Command["run"]>;
}

export function apiCommand({ name, summary, usage = "", flags = {}, run }: ApiCommand): Command {
  return {
    name,
    summary,
    usage,
    flags: { ...flags, ...HTTP_FLAGS },
    run: (args) => {
      // A misspelt variable would silently select another agent, or omit the token.
      for (const { source, message } of misspeltCliVariables(process.env, VARIABLES))
        printError(`${source} ${message}`);
      return run(new ConsulClient(args), args);
    },
  };
}
