import { Client, failure } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { printResult } from "../terminal/output.ts";
import { forgetLogin } from "./save-login.ts";

/** Deletes the token at the servers first: a token that is only forgotten stays valid. */
export async function logout(args: ParsedArgs): Promise<number> {
  const client = new Client(args);
  const { address, secret, isSaved } = await client.credentials();
  if (secret === undefined || secret === "")
    throw new CommandFailed(`You are not logged in at ${address}. To log out a workload's token, use --token-file`);
  const response = await new Client(args.with("token", secret).with("http-addr", address)).request(
    "POST",
    "/acl/logout",
  );
  const isGone = isSaved && response.status === 401;
  if (response.status !== 200 && !isGone) throw failure(response);
  await forgetLogin(secret);
  const body = isGone ? { message: "The login had already ended" } : toRecord(response.bytes);
  return printResult(args, body, { note: isGone ? "Logged out: the login had already ended" : "Logged out" });
}
