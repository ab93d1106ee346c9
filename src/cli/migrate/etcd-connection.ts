import type { GrpcClient } from "../../api/etcd/index.ts";
import { ANY_ANCHOR, isObject } from "../../base/index.ts";
import { readCertificates, readPrivateKey } from "../../config/index.ts";
import { demandsCertificate, fetchAs } from "../agent-api/client-certificate.ts";
import { proxyAdvice } from "../agent-api/proxy.ts";
import { shortReason } from "../agent-api/unreachable.ts";
import { CommandFailed, Unreachable, UsageError, valueOrFail } from "../errors.ts";

export type Json = Readonly<Record<string, unknown>>;

interface Reply {
  readonly ok: boolean;
  /** Text, if it is not JSON. */
  readonly body: unknown;
}

const SHOWN = 200;
const NO_AUTHENTICATION = "authentication is not enabled";
/** By the reason of a failure. */
const REMEDIES = [
  [/not trusted/, "Set ETCDCTL_CACERT to etcd's CA, and use a name from its certificate"],
  [/was closed|no TLS/, "Check the scheme, and whether etcd requires a certificate in ETCDCTL_CERT and ETCDCTL_KEY"],
  [/user name is empty/, "Give one with --from-user NAME:PASSWORD"],
  [/permission denied/, "etcd's user must have the permission to read all keys"],
] as const;

/** A running etcd. etcdctl's environment variables, such as `ETCDCTL_CACERT`, apply. */
export class EtcdConnection {
  readonly address: string;
  readonly #login: { readonly name: string; readonly password: string } | undefined;
  readonly #tls = tlsOfEtcd();
  readonly #certificate =
    this.#tls.cert === undefined ? undefined : { pem: this.#tls.cert, source: process.env["ETCDCTL_CERT"] ?? "" };
  #token: string | undefined;
  #grpc: GrpcClient | undefined;

  /** `user`: `NAME:PASSWORD`, or `NAME` with `ETCDCTL_PASSWORD`. @throws UsageError, CommandFailed */
  constructor(address: string, user = process.env["ETCDCTL_USER"] ?? "") {
    if (address.includes(",")) throw new UsageError("--from-etcd takes one address: that of any member of etcd");
    const scheme = Object.keys(this.#tls).length === 0 ? "http" : "https";
    this.address = (address.includes("://") ? address : `${scheme}://${address}`).replace(/\/+$/, "");
    this.#login = user === "" ? undefined : loginOf(user);
  }

  /**
   * The first request. It switches to gRPC if the JSON gateway is disabled, or rejects the client certificate: with
   * `auth enable`, it takes none that has a common name. @throws Unreachable, CommandFailed
   */
  async open(): Promise<void> {
    const probe = await this.#send("maintenance/status", {});
    if (!probe.ok && typeof probe.body === "string") {
      this.#grpc = (await import("../../api/etcd/index.ts")).grpcClient(this.address, this.#tls);
      const second = await this.#send("maintenance/status", {}).catch(() => undefined);
      if (second === undefined) throw this.#rejection(probe);
    }
    await this.#authenticate();
  }

  /** A login needs no permission, and only its rejection tells. @throws Unreachable, CommandFailed */
  async hasAuthentication(): Promise<boolean> {
    if (this.#token !== undefined) return true;
    const reply = await this.#send("auth/authenticate", { name: "" });
    if (reasonOf(reply).includes(NO_AUTHENTICATION)) return false;
    if (reply.ok || reasonOf(reply).includes("authentication failed")) return true;
    throw this.#rejection(reply);
  }

  async demandsCertificate(): Promise<boolean> {
    return demandsCertificate(`${this.address}/version`, this.#tls);
  }

  close(): void {
    this.#grpc?.close();
  }

  /** @throws Unreachable, CommandFailed */
  async range(request: object): Promise<Json> {
    return this.#bodyOf(await this.#call("kv/range", request));
  }

  /** @throws Unreachable, CommandFailed */
  async timeToLive(id: string): Promise<Json> {
    return this.#bodyOf(await this.#call("lease/timetolive", { ID: id }));
  }

  /** @throws Unreachable, CommandFailed */
  async call(path: string, request: object): Promise<Json> {
    return this.#bodyOf(await this.#call(path, request));
  }

  /** The list in a field of the response, or why etcd rejects the call. @throws Unreachable, CommandFailed */
  async list(path: string, field: string): Promise<readonly unknown[] | string> {
    const reply = await this.#call(path, {});
    if (!reply.ok || !isObject(reply.body)) return reasonOf(reply);
    const items: readonly unknown[] = Array.isArray(reply.body[field]) ? reply.body[field] : [];
    return items;
  }

  /** The bytes of etcd's database, and then their SHA-256. Always by gRPC, which needs no base64. @throws Error */
  async *snapshot(): AsyncGenerator<Uint8Array> {
    await this.#authenticate();
    const grpc = (await import("../../api/etcd/index.ts")).grpcClient(this.address, this.#tls);
    try {
      yield* grpc.snapshot(this.#token);
    } finally {
      grpc.close();
    }
  }

  /** The top-level names in the separate store of the v2 API, which is off by default and gone since etcd 3.6. */
  async rootsOfV2(): Promise<readonly string[]> {
    const text = await fetch(`${this.address}/v2/keys/`, { tls: this.#tls })
      .then(async (one) => one.text())
      .catch(() => "");
    const root = parsed(text)?.["node"];
    const nodes: readonly unknown[] = isObject(root) && Array.isArray(root["nodes"]) ? root["nodes"] : [];
    return nodes.filter(isObject).map(({ key }) => String(key));
  }

  async #call(path: string, request: object): Promise<Reply> {
    let reply = await this.#send(path, request);
    // etcd's tokens expire, and become invalid when its users change.
    if (!reply.ok && this.#token !== undefined && /invalid auth token|auth store is old/.test(reasonOf(reply))) {
      await this.#authenticate();
      reply = await this.#send(path, request);
    }
    return reply;
  }

  async #authenticate(): Promise<void> {
    if (this.#login === undefined) return;
    this.#token = undefined;
    const reply = await this.#send("auth/authenticate", this.#login);
    // etcdctl ignores a user in this case too.
    if (!reply.ok && reasonOf(reply).includes(NO_AUTHENTICATION)) return;
    this.#token = String(this.#bodyOf(reply)["token"]);
  }

  async #send(path: string, request: object): Promise<Reply> {
    try {
      if (this.#grpc !== undefined) return await this.#grpc.call(path, request, this.#token);
      const headers = this.#token === undefined ? {} : { authorization: this.#token };
      const options = { method: "POST", headers, body: JSON.stringify(request), tls: this.#tls };
      const response = await fetchAs(this.#certificate, `${this.address}/v3/${path}`, options);
      const text = await response.text();
      return { ok: response.ok, body: parsed(text) ?? `status ${response.status}, ${text.trim().slice(0, SHOWN)}` };
    } catch (cause) {
      // gRPC never uses a proxy.
      const advice = this.#grpc === undefined ? proxyAdvice(this.address) : "";
      throw new Unreachable(`Cannot reach etcd at ${this.address}: ${withRemedy(shortReason(cause))}${advice}`);
    }
  }

  #bodyOf(reply: Reply): Json {
    if (reply.ok && isObject(reply.body)) return reply.body;
    throw this.#rejection(reply);
  }

  #rejection(reply: Reply): CommandFailed {
    return new CommandFailed(`Cannot read the keys of etcd at ${this.address}: ${withRemedy(reasonOf(reply))}`);
  }
}

function withRemedy(reason: string): string {
  const remedy = REMEDIES.find(([pattern]) => pattern.test(reason))?.[1];
  return remedy === undefined ? reason : `${reason}. ${remedy}`;
}

function reasonOf({ body }: Reply): string {
  return String(isObject(body) ? body["message"] : body);
}

export function parsed(text: string): Json | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** As in etcdctl, a name may contain a colon if the password is given separately. */
function loginOf(user: string): { readonly name: string; readonly password: string } {
  const password = process.env["ETCDCTL_PASSWORD"] ?? "";
  const colon = user.indexOf(":");
  if (password !== "") return { name: user, password };
  if (colon < 0)
    throw new UsageError("etcd's user has no password: use --from-user NAME:PASSWORD, or set ETCDCTL_PASSWORD");
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}

function tlsOfEtcd(): { readonly ca?: string; readonly cert?: string; readonly key?: string } {
  const { ETCDCTL_CACERT: ca = "", ETCDCTL_CERT: cert = "", ETCDCTL_KEY: key = "" } = process.env;
  return {
    ...(ca === "" ? {} : { ca: valueOrFail(readCertificates(ca)), ...ANY_ANCHOR }),
    ...(cert === "" ? {} : { cert: valueOrFail(readCertificates(cert)) }),
    ...(key === "" ? {} : { key: valueOrFail(readPrivateKey(key)) }),
  };
}
