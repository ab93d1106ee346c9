import { AwsV4Signer } from "aws4fetch";
import { ANY_ANCHOR, backoffMs, err, formatDuration, messageOf, ok, type Result } from "../../../base/index.ts";
import { fetchWithSystemCas, readCertificates, type Config, type S3Credentials } from "../../../config/index.ts";
import { abortable, joined } from "../chunks.ts";
import { Deadline } from "../deadline.ts";
import { storeError, type StoreOperation } from "../object-store.ts";
import { proxyOptionFor, urlOf } from "./s3-address.ts";
import { credentialSource, type CredentialSource } from "./s3-credentials.ts";
import { connectionFailureOf, failureOf, type Failure, type S3Response, type Sent } from "./s3-failure.ts";

export interface S3Timing {
  /** For a response to begin, and between two pieces of its body. */
  readonly timeoutMs: number;
  /** Before the first retry. It doubles with each. */
  readonly backoffMs: number;
}

export interface S3Request<T> {
  readonly operation: StoreOperation;
  /** The key of the object, or the prefix of a listing. */
  readonly key: string;
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal: AbortSignal | undefined;
  /** Undefined unless the response proves success. A status alone does not: any web server may send 200. */
  readonly accept: (response: S3Response) => T | undefined;
}

const ATTEMPTS_MAX = 5;
const TIMEOUTS_MAX = 2;
/** The progress of an upload cannot be observed, so its deadline allows for 128 kB/s. */
const UPLOAD_BYTES_PER_MS = 128;
const RESPONSE_BYTES_MAX = 32 * 1024 * 1024;

/** Signed requests to one bucket, with deadlines and retries. */
export class S3Client {
  readonly #bucket: string;
  readonly #settings: Config["backup"]["s3"];
  readonly #timing: S3Timing;
  readonly #credentials: CredentialSource;
  #region: string;
  #clockOffsetMs = 0;

  constructor(bucket: string, settings: Config["backup"]["s3"], timing: S3Timing) {
    this.#bucket = bucket;
    this.#settings = settings;
    this.#timing = timing;
    this.#credentials = credentialSource(settings);
    const regions = [settings.region, process.env["AWS_REGION"], process.env["AWS_DEFAULT_REGION"]];
    this.#region = regions.map((one) => one?.trim() ?? "").find((one) => /^[\w-]+$/.test(one)) ?? "us-east-1";
  }

  async send<T>(request: S3Request<T>): Promise<T> {
    const { operation, key, signal } = request;
    let timeouts = 0;
    for (let attempt = 1; ; attempt++) {
      const result = await this.#attempt(request);
      if (result.ok) return result.value;
      signal?.throwIfAborted();
      const { kind, why, isTransient = false } = result.error;
      if (kind === "timeout") timeouts += 1;
      const mayRetry = this.#learnFrom(result.error) || isTransient;
      if (!mayRetry || attempt === ATTEMPTS_MAX || timeouts === TIMEOUTS_MAX)
        throw storeError({ operation, target: `s3://${this.#bucket}/${key}` }, kind, why);
      const pauseMs = backoffMs({ min: this.#timing.backoffMs, max: Infinity }, attempt - 1);
      await abortable(Bun.sleep(pauseMs * (0.5 + Math.random())), signal);
    }
  }

  /** Returns whether the next request is signed differently. */
  #learnFrom({ kind, region, serverTime }: Failure): boolean {
    if (kind === "credentials") this.#credentials.forget();
    if (serverTime !== undefined) this.#clockOffsetMs = serverTime - Date.now();
    else if (region !== undefined && this.#settings.region === "") this.#region = region;
    else return false;
    return true;
  }

  async #attempt<T>(request: S3Request<T>): Promise<Result<T, Failure>> {
    const { operation, key, query, body, signal } = request;
    const { endpoint, caFile } = this.#settings;
    const ca = caFile === "" ? ok(undefined) : readCertificates(caFile);
    if (!ca.ok) return err({ kind: "tls", why: ca.error });
    const credentials = await this.#readCredentials(signal);
    if (!credentials.ok) return credentials;
    const address = { endpoint, bucket: this.#bucket, region: this.#region };
    const url = new URL(urlOf(address, operation === "list" ? "" : key, query));
    const sent: Sent = { ...address, operation, origin: url.origin, credentials: credentials.value };
    using deadline = new Deadline(this.#timing.timeoutMs + (body?.length ?? 0) / UPLOAD_BYTES_PER_MS, signal);
    let response: S3Response;
    try {
      const head = await fetchWithSystemCas(url, {
        method: request.method,
        headers: await this.#signedHeaders(url, request, sent),
        body: body ?? null,
        signal: deadline.signal,
        // The session token and the data must reach no other host.
        redirect: "manual",
        decompress: false,
        ...(ca.value === undefined ? {} : { tls: { ca: ca.value, ...ANY_ANCHOR } }),
        ...proxyOptionFor(url),
      });
      response = { status: head.status, headers: head.headers, body: await this.#readBody(head, deadline) };
    } catch (cause) {
      if (!deadline.signal.aborted) return err(connectionFailureOf(cause, sent));
      const why = `${url.origin} did not respond within ${formatDuration(this.#timing.timeoutMs)}`;
      return err({ kind: "timeout", isTransient: true, why });
    }
    const value = request.accept(response);
    return value === undefined ? err(failureOf(response, sent)) : ok(value);
  }

  async #readCredentials(signal: AbortSignal | undefined): Promise<Result<S3Credentials, Failure>> {
    using deadline = new Deadline(this.#timing.timeoutMs, signal);
    try {
      return ok(await abortable(this.#credentials.read(), deadline.signal));
    } catch (cause) {
      const why = deadline.signal.aborted ? "Their source did not respond" : messageOf(cause);
      return err({ kind: "credentials", why: `there are no credentials. ${why}` });
    }
  }

  async #signedHeaders(url: URL, { method, headers, body }: S3Request<unknown>, sent: Sent): Promise<Headers> {
    const signed = await new AwsV4Signer({
      ...sent.credentials,
      url: url.href,
      method,
      service: "s3",
      region: sent.region,
      datetime: new Date(Date.now() + this.#clockOffsetMs).toISOString().replaceAll(/[:-]|\.\d+/g, ""),
      // Every service verifies this checksum, but only some the SHA-256 of the signature.
      headers: { ...headers, ...(body && { "content-md5": Bun.CryptoHasher.hash("md5", body, "base64") }) },
    }).sign();
    // Unsigned, as proxies change it.
    signed.headers.set("accept-encoding", "identity");
    return signed.headers;
  }

  async #readBody({ body }: Response, deadline: Deadline): Promise<Uint8Array> {
    const chunks: Uint8Array[] = [];
    const stream: AsyncIterable<Uint8Array> | readonly Uint8Array[] = body ?? [];
    let bytes = 0;
    deadline.restart(this.#timing.timeoutMs);
    for await (const chunk of stream) {
      bytes += chunk.length;
      if (bytes > RESPONSE_BYTES_MAX) throw new Error("the response is too large");
      chunks.push(chunk);
      deadline.restart(this.#timing.timeoutMs);
    }
    return joined(chunks);
  }
}
