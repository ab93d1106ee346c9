// What a real S3 server does not do on request, from a scripted one on loopback.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { bytesOf, openStoreInWorker, probeStore } from "../../src/backup/index.ts";
import { urlOf } from "../../src/backup/store/s3/s3-address.ts";
import { S3Store } from "../../src/backup/store/s3/s3-store.ts";
import { until } from "../until.ts";
import { backupSettings, failureOf, MIB, namesIn } from "./object-store.ts";

const directory = mkdtempSync(join(tmpdir(), "konsul-s3-faults-"));
const CREDENTIALS = join(directory, "credentials");
writeFileSync(CREDENTIALS, "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=canary-key\nAWS_SESSION_TOKEN=canary-token\n");
const servers: Bun.Server<undefined>[] = [];
afterAll(() => {
  for (const server of servers) void server.stop(true);
  rmSync(directory, { recursive: true });
});

interface Seen {
  readonly method: string;
  readonly url: URL;
  readonly headers: Headers;
  readonly body: Uint8Array;
}

function scripted(respond: (request: Seen, count: number) => Response | Promise<Response>, timeoutMs = 120_000) {
  const seen: Seen[] = [];
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    async fetch(request) {
      const { method, url, headers } = request;
      const one = { method, url: new URL(url), headers, body: await request.bytes().catch(() => new Uint8Array()) };
      return respond(one, seen.push(one));
    },
  });
  servers.push(server);
  const settings = backupSettings({
    "backup.url": "s3://bucket/p",
    "backup.encrypt": false,
    "backup.s3.endpoint": server.url.href,
    "backup.s3.credentials_file": CREDENTIALS,
  });
  const store = new S3Store({ bucket: "bucket", prefix: "p/" }, settings.s3, { timeoutMs, backoffMs: 1 });
  return { store, seen, server, settings };
}

const error = (status: number, code: string, headers = {}, message = "m") =>
  new Response(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`, { status, headers });
const contents = (...keys: string[]) =>
  keys.map((key) => `<Contents><Key>${key}</Key><Size>1</Size></Contents>`).join("");
const page = (inner = "", next?: string) =>
  new Response(
    `<ListBucketResult><IsTruncated>${next !== undefined}</IsTruncated>${inner}<NextContinuationToken>${next ?? ""}</NextContinuationToken></ListBucketResult>`,
  );
const silence = async () => new Promise<Response>(() => undefined);
const everyCall = (store: S3Store) =>
  [
    store.list(""),
    store.listDirectories(""),
    store.put("a", Buffer.from("x")),
    store.delete("a"),
    bytesOf(store.get("a")),
  ].map(failureOf);

test("a silent server, and one whose body stalls, time out", async () => {
  const stalled = () => new Response(new ReadableStream({ start: (body) => body.enqueue(Buffer.from("<ListBucket")) }));
  for (const respond of [silence, stalled])
    for (const failure of await Promise.all(everyCall(scripted(respond, 100).store)))
      expect([failure.kind, failure.message]).toEqual(["timeout", expect.stringContaining("did not respond")]);
});

test("503 is retried five times, a denial is not, and neither shows a secret", async () => {
  for (const [status, code, kind, attempts] of [
    [503, "SlowDown", "unreachable", 5],
    [403, "AccessDenied", "denied", 1],
    [400, "ExpiredToken", "credentials", 1],
  ] as const) {
    const { store, seen } = scripted(() => error(status, code, {}, "canary-token\ncanary-key"));
    for (const failure of await Promise.all(everyCall(store))) {
      expect(failure.kind).toBe(kind);
      expect(failure.message).toContain(`${code}: (secret) (secret)`);
    }
    expect(seen).toHaveLength(5 * attempts);
  }
});

test("a connection that ends inside a body is retried, and then unreachable", async () => {
  const listener = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: { data: (socket) => void socket.end('HTTP/1.1 200 OK\r\nETag: "e"\r\nContent-Length: 9\r\n\r\nhalf') },
  });
  const s3 = { ...scripted(silence).settings.s3, endpoint: `http://127.0.0.1:${listener.port}` };
  const store = new S3Store({ bucket: "bucket", prefix: "" }, s3, { timeoutMs: 120_000, backoffMs: 1 });
  expect((await failureOf(bytesOf(store.get("a")))).kind).toBe("unreachable");
  listener.stop(true);
});

test("a web server's page is no success, no empty listing and no missing object", async () => {
  for (const status of [200, 403, 404])
    for (const text of ["<html><body>Log in</body></html>", "ok"])
      for (const failure of await Promise.all(everyCall(scripted(() => new Response(text, { status })).store)))
        expect([failure.kind, failure.message]).toEqual(["other", expect.stringContaining("does not respond as S3")]);
});

test.each([
  ["no body", () => new Response("")],
  ["a list of buckets", () => new Response("<ListAllMyBucketsResult><Buckets/></ListAllMyBucketsResult>")],
  ["no IsTruncated", () => new Response("<ListBucketResult><Name>b</Name></ListBucketResult>")],
  ["half a document", () => new Response("<ListBucketResult><IsTruncated>false</IsTruncated>")],
  ["an error", () => error(200, "AccessDenied")],
  ["more pages, but no token", () => page(contents("p/a"), "")],
  ["the same token for ever", () => page(contents("p/a"), "t")],
  ["keys of another prefix", () => page(contents("q/a"))],
  ["a key without a size", () => page("<Contents><Key>p/a</Key></Contents>")],
])("a listing with status 200 and %s is an error", async (_, respond) => {
  expect((await failureOf(scripted(respond).store.list(""))).name).toBe("StoreError");
});

test("pages may be unsorted, empty, overlapping or of one object", async () => {
  const pages = { "": [["p/c", "p/007", "p/d/"], "a+b="], "a+b=": [[], "2"], 2: [["p/b"], "3"], 3: [["p/c", "p/"]] };
  const { store } = scripted(({ url }) => {
    const [keys, next] = pages[url.searchParams.get("continuation-token") ?? ""];
    return page(contents(...keys), next);
  });
  expect(await namesIn(store)).toEqual(["007", "b", "c"]);
  expect(await store.list("", { startAfter: "b" })).toEqual([{ name: "c", sizeBytes: 1 }]);
});

test("an error in the 200 that completes an upload fails the put, and aborts the upload", async () => {
  const { store, seen } = scripted(({ method, url }) => {
    if (url.searchParams.has("uploads"))
      return new Response("<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>");
    if (method === "POST") return new Response(" \n <Error><Code>InternalError</Code></Error>");
    return new Response(null, { status: method === "PUT" ? 200 : 204, headers: { etag: '"e"' } });
  });
  expect((await failureOf(store.put("a", new Uint8Array(8 * MIB + 1)))).message).toContain("InternalError");
  const parts = seen.filter(({ method }) => method === "PUT");
  expect(parts.map(({ body }) => body.length)).toEqual([8 * MIB, 1]);
  for (const { headers, body } of parts) expect(headers.get("content-md5")).toBe(Bun.MD5.hash(body, "base64"));
  const abort = await until("the upload is aborted", () => seen.find(({ method }) => method === "DELETE"));
  expect(abort.url.search).toBe("?uploadId=u");
});

test("an object that is replaced between two ranges is an error", async () => {
  const { store } = scripted((_, count) => {
    const headers = { etag: `"${count}"`, "content-range": `bytes ${count - 1}-${count - 1}/2` };
    return new Response("x", { status: 206, headers });
  });
  expect((await failureOf(bytesOf(store.get("a")))).message).toContain("changed while it was read");
});

test("a redirect is not followed", async () => {
  const other = scripted(() => page());
  const { store } = scripted(() => Response.redirect(other.server.url.href, 307));
  for (const { message } of await Promise.all(everyCall(store))) expect(message).toContain("redirects");
  expect(other.seen).toEqual([]);
});

test("the service's region and time are adopted", async () => {
  const { store, seen } = scripted(({ headers }) => {
    if (!headers.get("authorization")!.includes("/ap-south-2/"))
      return error(301, "PermanentRedirect", { "x-amz-bucket-region": "ap-south-2" });
    const isOnTime = headers.get("x-amz-date")!.startsWith("20010203");
    return isOnTime ? page() : error(403, "RequestTimeTooSkewed", { date: "Sat, 03 Feb 2001 04:05:06 GMT" });
  });
  expect([await store.list(""), await store.list("")]).toEqual([[], []]);
  expect(seen).toHaveLength(4);
});

test("the probe writes nothing to a missing bucket, which some services would create", async () => {
  const { store, seen } = scripted(() => error(404, "NoSuchBucket"));
  expect((await probeStore(store)).error?.kind).toBe("no-bucket");
  expect(seen.map(({ method }) => method)).toEqual(["GET"]);
});

test("behind the Worker, a silent server stops the body, and closing fails the put", async () => {
  const { settings, seen } = scripted(silence);
  const store = openStoreInWorker(settings);
  let pulledBytes = 0;
  async function* endless() {
    for (; ; pulledBytes += MIB) yield new Uint8Array(MIB);
  }
  const failure = failureOf(store.put("a", endless()));
  await until("the server has a request", () => seen.length > 0);
  // The Worker has handled more messages since.
  await failureOf(store.delete("../a"));
  expect(pulledBytes).toBeLessThan(10 * MIB);
  await store.close();
  expect((await failure).name).toBe("StoreError");
});

test("credentials come from the environment, or with aws from a profile", async () => {
  const { settings, seen } = scripted(() => page());
  writeFileSync(join(directory, "profiles"), "[p]\naws_access_key_id = of-profile\naws_secret_access_key = s\n");
  const listWith = async (credentials: string, env: Record<string, string>) => {
    const own = JSON.stringify({ ...settings, s3: { ...settings.s3, credentials, credentialsFile: "" } });
    const entry = JSON.stringify(join(import.meta.dir, "../../src/backup/store/open-store.ts"));
    const code = `const store = await (await import(${entry})).openStore(${own});
      console.log(await store.list("").then(() => "listed", (cause) => cause.kind + ": " + cause.message));`;
    const child = Bun.spawn([process.execPath, "-e", code], {
      env: { HOME: directory, AWS_EC2_METADATA_DISABLED: "true", ...env },
    });
    return (await child.stdout.text()).trim();
  };
  expect(await listWith("static", {})).toMatch(/^credentials: .*AWS_ACCESS_KEY_ID is not set/);
  expect(await listWith("aws", {})).toMatch(/^credentials: /);
  const variables = { AWS_ACCESS_KEY_ID: "of-variable\n", AWS_SECRET_ACCESS_KEY: "s", AWS_SESSION_TOKEN: "t" };
  expect(await listWith("static", variables)).toBe("listed");
  const profile = { AWS_PROFILE: "p", AWS_SHARED_CREDENTIALS_FILE: join(directory, "profiles") };
  expect(await listWith("aws", profile)).toBe("listed");
  const used = seen.map(({ headers }) => [
    /=(.*?)\//.exec(headers.get("authorization")!)![1],
    headers.get("x-amz-security-token"),
  ]);
  expect(used).toEqual([
    ["of-variable", "t"],
    ["of-profile", null],
  ]);
});

test.each([
  ["", "b-1", "eu-west-1", "https://b-1.s3.eu-west-1.amazonaws.com/a%20b/c"],
  ["", "b.1", "cn-north-1", "https://s3.cn-north-1.amazonaws.com.cn/b.1/a%20b/c"],
  ["https://s3.example.com:9000/", "s3", "r", "https://s3.example.com:9000/s3/a%20b/c"],
  ["https://{bucket}.example.com", "b-1", "r", "https://b-1.example.com/a%20b/c"],
])("the endpoint %j and the bucket %s give their style of URL", (endpoint, bucket, region, url) => {
  expect(urlOf({ endpoint, bucket, region }, "a b/c")).toBe(url);
});
