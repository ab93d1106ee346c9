import { printable } from "../../base/index.ts";
import { identityFields, identityTexts } from "./acl-grants.ts";
import { documentOfFlag, fieldsOfFlags, listPath, pathOfNamed } from "./acl-input.ts";
import { describeRole, replacing } from "./acl-replace.ts";
import { Client } from "../agent-api/client.ts";
import { toFields } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { fieldTable, printConfirmation, printResult, rowsOf, table, text } from "../terminal/output.ts";

const ROLES = "/acl/roles";
const TEMPLATES = "/acl/templated-policies";

export async function roleSet(args: ParsedArgs): Promise<number> {
  const body = {
    ...documentOfFlag(args, "file"),
    ...fieldsOfFlags(args, { description: "description" }),
    ...(args.has("policy") ? { policies: args.all("policy") } : {}),
    ...identityFields(args),
  };
  const path = pathOfNamed(ROLES, args);
  const stored = await replacing(args, path, describeRole, async () => new Client(args).json("PUT", path, body));
  return printConfirmation(args, stored);
}

export async function roleList(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", listPath(ROLES, args, { policy: "policy" }));
  const roles = Array.isArray(body["roles"]) ? body["roles"].map(toFields) : [];
  const shown: typeof roles = roles.map((role) => ({ ...role, identities: identityTexts(role) }));
  const rows = rowsOf(shown, ["name", "policies", "identities", "description"]);
  return printResult(args, body, {
    text: table(["NAME", "POLICIES", "IDENTITIES", "DESCRIPTION"], rows, { optional: ["DESCRIPTION"] }),
  });
}

export async function roleGet(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", pathOfNamed(ROLES, args));
  return printResult(args, body, { text: fieldTable(body) });
}

export async function roleDelete(args: ParsedArgs): Promise<number> {
  return printConfirmation(args, await new Client(args).json("DELETE", pathOfNamed(ROLES, args)));
}

export async function templateList(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", TEMPLATES);
  const rows = rowsOf(body["templated_policies"], ["template", "takes_name", "description"]);
  return printResult(args, body, { text: table(["TEMPLATE", "TAKES NAME", "DESCRIPTION"], rows) });
}

export async function templateGet(args: ParsedArgs): Promise<number> {
  const [template = "", name] = args.positionals;
  const query = new URLSearchParams({ template, ...(name === undefined ? {} : { name }) });
  const { templated_policies: list } = await new Client(args).json("GET", `${TEMPLATES}?${query.toString()}`);
  const found = toFields(Array.isArray(list) ? list[0] : undefined);
  return printResult(args, found, { text: text(found["rules"]).trimEnd().split("\n").map(printable).join("\n") });
}
