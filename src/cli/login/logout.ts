import { Client, failure } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { printResult } from "../terminal/output.ts";
import { forgetLogins, replacedBy } from "./save-login.ts";

/** Deletes the token at the servers first: a token that is only forgotten stays valid. */
export async function logout(args: ParsedArgs): Promise<number> {
  const client = new Client(args);
  const saved = await client.savedLogin();
  const secret = saved?.secret ?? client.givenToken ?? "";
  if (secret === "")
    throw new CommandFailed(
      `You are not logged in at ${client.addresses.join(", ")}. To log out a workload's token, use --token-file`,
    );
  const sender = saved === undefined ? client : new Client(args.with("token", secret).with("http-addr", saved.address));
  // These end first, so that a logout that fails halfway can be repeated.
  const replaced = saved === undefined ? [] : replacedBy(secret);
  for (const earlier of replaced) {
    const own = args.with("token", earlier).with("http-addr", sender.addresses.join(","));
    const ended = await new Client(own).request("POST", "/acl/logout");
    if (ended.status !== 200 && ended.status !== 401) throw failure(ended);
  }
  const response = await sender.request("POST", "/acl/logout");
  const isGone = saved !== undefined && response.status === 401;
  if (response.status === 403 && saved === undefined && !args.has("token") && !args.has("token-file"))
    say.warn("This is the token in KONSUL_TOKEN. To end a saved login, unset it");
  if (response.status !== 200 && !isGone) throw failure(response);
  await forgetLogins(new Set([secret, ...replaced]));
  const body = isGone ? { message: "The login had already ended" } : toRecord(response.bytes);
  return printResult(args, body, { note: isGone ? "Logged out: the login had already ended" : "Logged out" });
}
