import { misspeltCliVariables } from "../../config/index.ts";
import { ConsulClient, VARIABLES } from "../index.ts";
import { text, truth, type Command, type Flags } from "./declaration.ts";
import { problem } from "./output.ts";
import type { Words } from "./words.ts";

/** Flags of all commands that talk to an agent. */
export const AGENT_FLAGS: Flags = {
  "http-addr": text("address of the agent, or CONSUL_HTTP_ADDR; http://127.0.0.1:8500 by default"),
  token: text("the token, or CONSUL_HTTP_TOKEN"),
  "token-file": text("a file with the token, or CONSUL_HTTP_TOKEN_FILE"),
  "ca-file": text("the CA certificate of the agent, or CONSUL_CACERT"),
  "ca-path": text("a directory of CA certificates, or CONSUL_CAPATH"),
  "client-cert": text("the client certificate, or CONSUL_CLIENT_CERT"),
  "client-key": text("its key, or CONSUL_CLIENT_KEY"),
  "tls-server-name": text("the name in the agent's certificate, or CONSUL_TLS_SERVER_NAME"),
  datacenter: text("the agent's datacenter; any other is rejected"),
  stale: truth("allows a stale response, even without a leader"),
  namespace: text("must be default, or CONSUL_NAMESPACE"),
  partition: text("must be default, or CONSUL_PARTITION"),
};

/** A command that calls an agent's API. */
interface Asking extends Pick<Command, "name" | "summary"> {
  /** Missing: no arguments. */
  readonly takes?: string;
  /** In addition to the connection and token flags. */
  readonly flags?: Flags;
  readonly run: (client: ConsulClient, words: Words) => ReturnType<Command["run"]>;
}

export function asking({ name, summary, takes = "", flags = {}, run }: Asking): Command {
  return {
    name,
    summary,
    takes,
    flags: { ...flags, ...AGENT_FLAGS },
    run: (words) => {
      // A misspelt variable would silently select another agent, or omit the token.
      for (const { source, message } of misspeltCliVariables(process.env, VARIABLES)) problem(`${source} ${message}`);
      return run(new ConsulClient(words), words);
    },
  };
}
