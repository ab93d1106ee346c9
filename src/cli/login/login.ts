import { printable, roughDuration } from "../../base/index.ts";
import { Client, failure, type ApiResponse } from "../agent-api/client.ts";
import { listIn, toRecord } from "../agent-api/json-record.ts";
import { clusterOf } from "../agent-api/saved-logins.ts";
import { metaOf } from "../arguments.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { readText } from "../input.ts";
import { say } from "../terminal/messages.ts";
import { printResult, text } from "../terminal/output.ts";
import { signInByBrowser } from "./browser-flow.ts";
import { signInByDevice } from "./device-flow.ts";
import { writePrivateFile } from "./private-file.ts";
import { saveLogin } from "./save-login.ts";

type Body = Readonly<Record<string, unknown>>;

/** Each chooses a way to log in, or belongs to the login by browser. */
const EXCLUSIVE_FLAGS = ["bearer-token-file", "device"];
const BROWSER_FLAGS = ["no-browser", "callback-addr"];

/** Saves the token for later commands, or writes it to the sink file. It is printed only if that is `-`. */
export async function login(args: ParsedArgs): Promise<number> {
  checkFlags(args);
  const client = new Client(args.with("token", ""));
  const obtain = await prepare(client, args);
  const sink = args.one("token-sink-file");
  let token: Body = {};
  const issue = async (): Promise<{ secret: string; cluster: string }> => {
    const response = await obtain();
    if (response.status !== 200) throw failure(response);
    const { secret, ...shown } = toRecord(response.bytes);
    token = shown;
    return { secret: text(secret), cluster: clusterOf(response.headers) };
  };
  if (sink === undefined) {
    await saveLogin(async () => ({ addresses: client.addresses, ...(await issue()), expires_at: expiryOf(token) }));
    if (process.env["KONSUL_TOKEN"] !== undefined)
      say.warn("KONSUL_TOKEN is set, and takes precedence over this login: unset it");
  } else {
    await writePrivateFile(sink === "-" ? "/dev/stdout" : sink, async () => (await issue()).secret);
  }
  return printResult(args, token, { note: summaryOf(token) });
}

function checkFlags(args: ParsedArgs): void {
  const unused = ["token", "token-file"].find((flag) => args.has(flag));
  if (unused !== undefined)
    throw new UsageError(`A login needs no --${unused}. To log in with a JWT, use --bearer-token-file`);
  const [way, ...others] = EXCLUSIVE_FLAGS.filter((flag) => args.has(flag));
  const other = others[0] ?? BROWSER_FLAGS.find((flag) => args.has(flag));
  if (way !== undefined && other !== undefined) throw new UsageError(`Use either --${way} or --${other}`);
  const empty = ["method", "token-sink-file", "bearer-token-file"].find((flag) => args.one(flag) === "");
  if (empty !== undefined) throw new UsageError(`--${empty} is empty`);
  if (args.one("token-sink-file") === "-" && args.has("json"))
    throw new UsageError("Use either --token-sink-file - or --json: both write to standard output");
}

/** Reads the input and finds the auth method. Returns the step that creates the token. */
async function prepare(client: Client, args: ParsedArgs): Promise<() => Promise<ApiResponse>> {
  const meta = metaOf(args);
  const file = args.one("bearer-token-file");
  if (file !== undefined) {
    if (!args.has("method")) throw new UsageError("--bearer-token-file needs --method, the name of the auth method");
    const jwt = readText(file);
    return async () =>
      client.request("POST", "/acl/login", { auth_method: args.one("method"), bearer_token: jwt, meta });
  }
  const method = args.one("method") ?? (await onlyMethod(client));
  if (args.has("device")) return async () => signInByDevice(client, { auth_method: method, meta });
  return async () =>
    signInByBrowser({
      callbackAddress: args.one("callback-addr"),
      callbackFlag: "--callback-addr",
      opensBrowser: !args.has("no-browser"),
      start: async (redirectUri, clientNonce) => {
        const body = { auth_method: method, redirect_uri: redirectUri, client_nonce: clientNonce, meta };
        return (await client.json("POST", "/acl/oidc/auth-url", body))["auth_url"];
      },
      finish: async (query, clientNonce) => {
        const body = { auth_method: method, client_nonce: clientNonce, response: query.toString() };
        const response = await client.request("POST", "/acl/oidc/callback", body);
        // Thrown here, so that the browser shows it too.
        if (response.status !== 200) throw failure(response);
        return response;
      },
    });
}

async function onlyMethod(client: Client): Promise<string> {
  const methods = listIn(await client.json("GET", "/acl/oidc/methods"), "auth_methods");
  const [only, ...others] = methods.map(({ name }) => text(name));
  if (only === undefined)
    throw new CommandFailed(
      "The cluster has no auth method of type oidc. To log in with a JWT, use --method and --bearer-token-file",
    );
  if (others.length > 0) throw new UsageError(`Choose an auth method with --method: ${[only, ...others].join(", ")}`);
  return only;
}

function expiryOf({ expires_at: expiresAt }: Body): string | null {
  return typeof expiresAt === "string" ? expiresAt : null;
}

function summaryOf(token: Body): readonly string[] {
  const expiresAt = expiryOf(token);
  const links = ["roles", "policies"].flatMap((field) => {
    const names = token[field];
    return Array.isArray(names) && names.length > 0 ? [`${field} ${names.join(", ")}`] : [];
  });
  const granted = links.length === 0 ? "" : `, with ${links.join(" and ")}`;
  return [
    printable(`Logged in as ${text(token["subject"])} through ${text(token["auth_method"])}${granted}`),
    expiresAt === null
      ? "The token does not expire: delete it with konsul logout"
      : printable(`The token expires in ${roughDuration(Date.parse(expiresAt) - Date.now())}, at ${expiresAt}`),
  ];
}
