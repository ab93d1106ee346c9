import { isTransientStatus } from "../../client/index.ts";
import { toFields } from "../agent-api/json-record.ts";
import { hasNoDotSegments, keyPath, type ConsulClient } from "../consul-api/client.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import type { OwnRow } from "./copy-record.ts";
import { parsed, type Json } from "./etcd-connection.ts";
import { base64Of, keysOf, namesIn, NO_LEASE, type EtcdKey } from "./etcd-keys.ts";
import { KeyReader, namesAt } from "./read-keys.ts";
import { orRejection } from "./run.ts";

/** A key of etcd, and what Konsul had under its name when it was read. */
export interface KeyChange {
  readonly theirs: EtcdKey;
  readonly own: EtcdKey | undefined;
}

/** Konsul's keys. No write replaces what a client has written since the read. Each method throws CommandFailed. */
export interface EtcdTarget {
  names(): Promise<readonly string[]>;
  read(names: readonly string[]): Promise<readonly EtcdKey[]>;
  /** Writes all at one index, and returns it. Undefined: one has changed, and none was written. */
  put(changes: readonly KeyChange[]): Promise<number | undefined>;
  /** False: it has changed, and stays. */
  delete(own: Pick<EtcdKey, "name" | "modified">): Promise<boolean>;
}

export const NO_PORT = "only etcd's API can write this, so set etcd.port on the addressed agent";

/** etcd's API of the addressed agent. */
export class EtcdApiTarget implements EtcdTarget {
  /** Empty: the token may not read it. */
  readonly clusterId: string;
  readonly #to: ConsulClient;

  /** Opens etcd's API at the agent; undefined: the agent has no `etcd.port`. */
  static async open(to: ConsulClient): Promise<EtcdApiTarget | undefined> {
    const { status, text } = await to.postToEtcdApi("maintenance/status", "{}");
    if (status === 404 || status === 405) return undefined;
    const id = toFields(parsed(text)?.["header"])["cluster_id"];
    return new EtcdApiTarget(to, typeof id === "string" ? id : "");
  }

  private constructor(to: ConsulClient, clusterId: string) {
    this.clusterId = clusterId;
    this.#to = to;
  }

  /** A range needs a permission for all its keys. Consul's API lists those that the token may see. */
  async names(): Promise<readonly string[]> {
    const names = await orRejection(namesIn(async (request) => this.call("kv/range", request)));
    return names instanceof CommandFailed ? namesAt(this.#to) : names;
  }

  async read(names: readonly string[]): Promise<readonly EtcdKey[]> {
    const success = names.map((name) => ({ request_range: { key: base64Of(name) } }));
    return keysOfTxn(await this.call("kv/txn", { success }));
  }

  async put(changes: readonly KeyChange[]): Promise<number | undefined> {
    const { succeeded, header } = await this.call("kv/txn", {
      compare: changes.map(({ theirs, own }) => isUnchanged(theirs.name, own?.modified ?? 0)),
      success: changes.map(({ theirs: { name, value, lease } }) => ({
        request_put: { key: base64Of(name), value, lease },
      })),
    });
    return succeeded === true ? Number(toFields(header)["revision"]) : undefined;
  }

  async delete({ name, modified }: Pick<EtcdKey, "name" | "modified">): Promise<boolean> {
    const success = [{ request_delete_range: { key: base64Of(name) } }];
    return (await this.call("kv/txn", { compare: [isUnchanged(name, modified)], success }))["succeeded"] === true;
  }

  async call(path: string, request: object): Promise<Json> {
    return (await this.stream(path, [request]))[0] ?? {};
  }

  /** One response for each request. @throws Unreachable, CommandFailed */
  async stream(path: string, requests: readonly object[]): Promise<readonly Json[]> {
    const { status, text } = await this.#to.postToEtcdApi(path, requests.map((one) => JSON.stringify(one)).join("\n"));
    const lines = text.trim().split("\n").map(parsed);
    const responses = lines.filter((line) => line !== undefined).filter((line) => !("error" in line));
    if (status === 200 && responses.length === requests.length) return responses;
    const last = lines.at(-1) ?? {};
    const reason = last["message"] ?? toFields(last["error"])["message"];
    const message = typeof reason === "string" ? reason : `status ${status} from ${this.#to.base}`;
    // With 429, a lease has too many keys or the cluster is full.
    throw isTransientStatus(status) && status !== 429
      ? new Unreachable(message)
      : new CommandFailed(message, { status, body: text });
  }
}

/** The keys that the ranges of a transaction have found. */
export function keysOfTxn({ responses }: Json): readonly EtcdKey[] {
  return Array.isArray(responses) ? responses.flatMap((one) => keysOf(toFields(toFields(one)["response_range"]))) : [];
}

export function isUnchanged(name: string, revision: number): object {
  return { key: base64Of(name), target: "MOD", result: "EQUAL", mod_revision: revision };
}

/** Where etcd's API cannot write. It knows no leases, and takes only keys that a URL path can name. */
export class ConsulApiTarget implements EtcdTarget {
  readonly #to: ConsulClient;
  readonly #reader: KeyReader;

  constructor(to: ConsulClient) {
    this.#to = to;
    this.#reader = new KeyReader(to);
  }

  async names(): Promise<readonly string[]> {
    return namesAt(this.#to);
  }

  async read(names: readonly string[]): Promise<readonly EtcdKey[]> {
    if (!names.every((name) => hasNoDotSegments(name))) throw new CommandFailed(NO_PORT);
    return (await this.#reader.pairs(names)).map(({ Key: name, Value: value, ModifyIndex: modified = 0 }) => ({
      name,
      value: value ?? "",
      lease: NO_LEASE,
      created: 0,
      modified,
      version: 0,
    }));
  }

  async put(changes: readonly KeyChange[]): Promise<number | undefined> {
    const [first] = changes;
    // A single value may be larger than a transaction can be.
    if (first !== undefined && changes.length === 1) return this.#putOne(first);
    const operations = changes.map(({ theirs, own }) => ({
      KV: { Verb: "cas", Key: theirs.name, Value: theirs.value, Index: own?.modified ?? 0 },
    }));
    const request = { method: "PUT", body: JSON.stringify(operations) } as const;
    const { Results } = await this.#to.json<{ readonly Results: readonly { readonly KV: OwnRow }[] }>("txn", request);
    return Results[0]?.KV.ModifyIndex;
  }

  async delete({ name, modified }: Pick<EtcdKey, "name" | "modified">): Promise<boolean> {
    return (
      (await this.#to.request(keyPath(name), { method: "DELETE", query: { cas: String(modified) } })).value === true
    );
  }

  async #putOne({ theirs, own }: KeyChange): Promise<number | undefined> {
    const [body, query] = [Buffer.from(theirs.value, "base64"), { cas: String(own?.modified ?? 0) }];
    const { status, value } = await this.#to.request(keyPath(theirs.name), {
      method: "PUT",
      body,
      query,
      expected: [413],
    });
    if (status === 413) throw new CommandFailed(`it is too large for Consul's API: ${NO_PORT}`);
    const [copy] = value === true ? await this.read([theirs.name]) : [];
    return copy?.value === theirs.value ? copy.modified : undefined;
  }
}
