import { join } from "node:path";
import { isFile, readCall, type FileStats } from "../disk/index.ts";
import type { Config } from "./config.ts";
import { readTextFile } from "./text-file.ts";

/** A file that the agent reads. */
export interface NamedFile {
  /** The setting that names it. */
  readonly setting: string;
  readonly path: string;
  readonly hasSecret: boolean;
}

/** A field with a secret, in YAML, JSON or HCL: a token, Consul's block of them, its gossip key, or a backup key. */
const SECRET_FIELD =
  /(?:^|[\s{,".])(?:token|(?:join_)?tokens|encrypt|ca_key|initial_management_token|acl_\w*token)"?[ \t]*(?:\{|[:=](?![ \t]*(?:""|\[\]|null|["']?(?:true|false|yes|no|on|off)(?![\w+/=-]))))|AGE-SECRET-KEY-/i;

/** All files that an agent with this configuration reads, which may not exist. `configFiles`: those it came from. */
export function namedFiles(config: Config, configFiles: readonly string[]): readonly NamedFile[] {
  const { tls, raft, agents, acl, etcd, machine, backup } = config;
  return [
    ...configFiles.map((path) => withText("The configuration", path)),
    ...Object.entries({ tls, "raft.tls": raft.tls })
      .filter(([key, { isEnabled }]) => isEnabled || (key === "raft.tls" && config.checks.usesAgentTls))
      .flatMap(([key, { caFile, certFile, keyFile }]) =>
        named(false, [`${key}.ca_file`, caFile], [`${key}.cert_file`, certFile]).concat(
          named(true, [`${key}.key_file`, keyFile]),
        ),
      ),
    ...named(
      true,
      ["raft.join_token_file", raft.joinTokenFile],
      ["agents.join_token_file", agents.joinTokenFile],
      ["acl.initial_management_token_file", acl.initialManagementTokenFile],
      ["etcd.key_file", etcd.keyFile],
      ["backup.key_file", backup.keyFile],
      ["backup.s3.credentials_file", backup.s3.credentialsFile],
      ...Object.values(etcd.certificateTokenFiles).map((path) => ["etcd.certificate_tokens", path] as const),
    ),
    ...named(
      false,
      ["backup.s3.ca_file", backup.s3.caFile],
      ["etcd.ca_file", etcd.caFile],
      ["etcd.cert_file", etcd.certFile],
    ),
    ...machine.services.flatMap(filesAt).map((path) => withText("machine.services", path)),
  ];
}

function named(hasSecret: boolean, ...all: (readonly [setting: string, path: string])[]): readonly NamedFile[] {
  return all.filter(([, path]) => path !== "").map(([setting, path]) => ({ setting, path, hasSecret }));
}

function withText(setting: string, path: string): NamedFile {
  return { setting, path, hasSecret: containsSecret(path) };
}

/** Undefined: it does not exist, or this user cannot reach it. */
export function statsOf(path: string): FileStats | undefined {
  try {
    return readCall("stat", path);
  } catch {
    return undefined;
  }
}

function filesAt(path: string): readonly string[] {
  try {
    return readCall("readdir", path)
      .filter((name) => /\.(?:ya?ml|json|hcl)$/i.test(name))
      .map((name) => join(path, name));
  } catch {
    return [path];
  }
}

function containsSecret(path: string): boolean {
  // A pipe can be read only once.
  const text = isFile(statsOf(path)) ? readTextFile(path) : undefined;
  return text?.ok === true && SECRET_FIELD.test(text.value.replaceAll(/^\s*(?:#|\/\/).*$/gm, ""));
}
