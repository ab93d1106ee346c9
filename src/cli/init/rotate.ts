import { join } from "node:path";
import { isSeq, parseDocument, Scalar } from "yaml";
import { parseYaml, readTextFile } from "../../config/index.ts";
import { createAuthority, readAuthority, rootsIn, type Authority } from "../../pki/index.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError, valueOrFail } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { newJoinToken } from "./cluster-files.ts";
import { writePrivateFiles } from "./write-files.ts";

type Values = Readonly<Record<string, string | readonly string[]>>;

const TRANSITION = "# Only for the first step of a rotation: it also accepts the old CA and join tokens.\n";

/** Writes the files of `konsul init` with new credentials. Everything else in them stays, comments too. */
export async function rotate(args: ParsedArgs): Promise<number> {
  const [from = ""] = args.positionals;
  const directory = args.one("out");
  if (directory === undefined) throw new UsageError("--out is required: a new directory, as no file is overwritten");
  const [server, client] = [new ConfigFile(join(from, "server.yaml")), new ConfigFile(join(from, "client.yaml"))];
  const old = authorityOf(server, client);
  const oldCa = old.root.toString().trim();
  const admin = readAdminFile(join(from, "admin.env"), oldCa);
  const next = args.has("keep-ca") ? old : await createAuthority(old);
  const ca = next.root.toString();
  const [serverToken, clientToken] = [newJoinToken(), newJoinToken()];
  writePrivateFiles(args, directory, {
    "server-transition.yaml":
      TRANSITION +
      server.with({
        "raft.join_tokens": [serverToken, ...server.list("raft.join_tokens")],
        "agents.join_tokens": [clientToken, ...server.list("agents.join_tokens")],
        "auto_tls.ca": next === old ? ca : ca + next.crossCertificates + old.root.toString(),
        "auto_tls.ca_key": next.key,
      }),
    "server.yaml": server.with({
      "raft.join_tokens": [serverToken],
      "agents.join_tokens": [clientToken],
      "auto_tls.ca": ca,
      "auto_tls.ca_key": next.key,
    }),
    "client.yaml": client.with({ "raft.join_tokens": [clientToken], "auto_tls.ca": ca }),
    "admin.env": admin.replace(oldCa, ca.trim()),
  });
  say.info("Install each file and reload its agent. Finish each step before the next:");
  say.info("1. server-transition.yaml on every server");
  say.info(
    `2. client.yaml on every application host${next === old ? "" : ", and the CA of admin.env in every HTTPS client"}`,
  );
  if (next !== old) say.info("   Restart the running commands that have the old CA in a variable, as from admin.env");
  say.info("3. server.yaml on every server, once konsul cluster status lists no agent with old credentials");
  if (next !== old)
    say.info(
      "   With links, first check that konsul datacenter list in each linked datacenter shows two CAs for this one",
    );
  say.info(`Then replace the files in ${from} with the new ones: an agent with an old file can no longer join`);
  return 0;
}

function authorityOf(server: ConfigFile, client: ConfigFile): Authority {
  const ca = server.text("auto_tls.ca");
  const authority = readAuthority(ca, server.text("auto_tls.ca_key"));
  if (!authority.ok) throw new CommandFailed(`${server.path}: auto_tls.ca_key ${authority.error}`);
  if (rootsIn(ca).length > 1 || server.list("raft.join_tokens").length > 1)
    throw new CommandFailed(
      `${server.path} is a transition file: finish that rotation, and start from its server.yaml`,
    );
  const { fingerprint256 } = authority.value.root;
  if (!rootsIn(client.text("auto_tls.ca")).some((root) => root.fingerprint256 === fingerprint256))
    throw new CommandFailed(`${client.path} has another CA than ${server.path}: they must be of the same cluster`);
  return authority.value;
}

/** One without the cluster's CA is left as it is: the API may have a certificate of the operator's CA. */
function readAdminFile(path: string, ca: string): string {
  const text = valueOrFail(readTextFile(path)).replaceAll("\r\n", "\n");
  if (!text.includes(ca)) say.warn(`${path} does not have the CA of server.yaml, so it is copied unchanged`);
  return text;
}

/** A file of `konsul init`, which its owner may have edited. */
class ConfigFile {
  readonly path: string;
  readonly #source: string;

  constructor(path: string) {
    this.path = path;
    this.#source = valueOrFail(readTextFile(path));
    const parsed = parseYaml(this.#source);
    if (!parsed.ok) throw new CommandFailed(`${path}: ${parsed.error}`);
  }

  text(key: string): string {
    const value: unknown = parseDocument(this.#source).getIn(key.split("."));
    return typeof value === "string" ? value : this.#lacks(key);
  }

  list(key: string): readonly string[] {
    const value: unknown = parseDocument(this.#source).getIn(key.split("."));
    return isSeq(value) ? value.items.map(String) : this.#lacks(key);
  }

  with(values: Values): string {
    const document = parseDocument(this.#source);
    for (const [key, value] of Object.entries(values)) {
      if (!document.hasIn(key.split("."))) this.#lacks(key);
      const node = document.createNode(value, { flow: true });
      if (node instanceof Scalar) node.type = Scalar.BLOCK_LITERAL;
      document.setIn(key.split("."), node);
    }
    return document.toString({ lineWidth: 0, flowCollectionPadding: false });
  }

  #lacks(key: string): never {
    throw new CommandFailed(`${this.path} does not have ${key} as konsul init wrote it`);
  }
}
