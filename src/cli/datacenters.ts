import { printable } from "../base/index.ts";
import { Client } from "./agent-api/client.ts";
import { toFields } from "./agent-api/json-record.ts";
import type { ParsedArgs } from "./command.ts";
import { UsageError } from "./errors.ts";
import { readText } from "./input.ts";
import { say } from "./terminal/messages.ts";
import { printResult, rowsOf, table, text } from "./terminal/output.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Each side may wait for the other's addresses. */
const LINK_TIMEOUT = "40s";

export async function invite(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("POST", `${pathOf(args)}/invitation`, ownRouteOf(args));
  warn(body);
  return printResult(args, body, {
    text: text(body["invitation"]),
    note: `Run konsul datacenter link with it in ${text(body["name"])}, before ${text(body["expires_at"])}. Keep it secret`,
  });
}

export async function link(args: ParsedArgs): Promise<number> {
  const [file = ""] = args.positionals;
  // An error about the file would print the secret.
  if (/^konsul-invitation-\d+\.[\w-]{100}/.test(file))
    throw new UsageError("Give a file with the invitation, or - for standard input: other users can see arguments");
  const fields = { invitation: readText(file), ...ownRouteOf(args) };
  const body = await new Client(args.withDefault("timeout", LINK_TIMEOUT)).json("POST", "/datacenters", fields);
  warn(body);
  return printResult(args, body, { note: text(body["message"]) });
}

export async function list(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", "/datacenters");
  const all = listOf(body["datacenters"]).map(toFields);
  const rows = rowsOf(all, ["name", "state", "round_trip_ms", "addresses", "authorities"]);
  const shown = table(
    ["NAME", "STATE", "ROUND TRIP MS", "ADDRESSES", "CA"],
    rows.map((row) => row.map((cell) => cell || "-")),
    { optional: ["CA", "ROUND TRIP MS", "ADDRESSES"] },
  );
  const note = all.length === 0 ? `${text(body["datacenter"])} has no links` : all.flatMap(notesOf).map(printable);
  return printResult(args, body, { text: shown, note });
}

export async function unlink(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("DELETE", pathOf(args));
  warn(body);
  return printResult(args, body, { note: text(body["message"]) });
}

function notesOf(one: Fields): readonly string[] {
  const [name, expiresAt] = [text(one["name"]), one["invitation_expires_at"]];
  const [servers, failed] = [listOf(one["failing_servers"]).join(", "), listOf(one["failed_addresses"]).join(", ")];
  return [
    servers !== "" && `${servers} cannot reach ${name}: ${text(one["error"])}`,
    servers === "" && one["state"] === "degraded" && text(one["error"]),
    servers === "" && failed !== "" && `${name} does not respond at ${failed}`,
    one["stale"] === true && `${name} has no leader, and serves stale data: failover tries it last`,
    typeof expiresAt === "string" && `The invitation for ${name} is valid until ${expiresAt}`,
  ].filter((note) => note !== false);
}

function ownRouteOf(args: ParsedArgs): Fields {
  const ca = args.one("ca");
  const addresses = args.all("address").flatMap((given) => given.split(","));
  return { addresses, ...(ca !== undefined && { ca: ca === "system" ? ca : certificatesIn(ca) }) };
}

/** The file may also have a private key, which must not leave this host. */
function certificatesIn(file: string): string {
  const found = readText(file).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (found === null) throw new UsageError(`--ca: ${file} has no certificate in PEM`);
  return found.join("\n");
}

function pathOf({ positionals: [name = ""] }: ParsedArgs): string {
  // A URL would lose the others.
  if (/^\.{0,2}$/.test(name)) throw new UsageError("NAME must be the name of a datacenter");
  return `/datacenters/${encodeURIComponent(name)}`;
}

function warn({ warnings }: Fields): void {
  for (const warning of listOf(warnings)) say.warn(printable(text(warning)));
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
