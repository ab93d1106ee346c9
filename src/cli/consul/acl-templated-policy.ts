import { UsageError, type ConsulClient } from "../index.ts";
import { required } from "./acl-find.ts";
import { policyText, printTextOrJson, type Fields } from "./acl-format.ts";
import { templatesNamed, VARIABLE } from "./acl-links.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";
import { boolean, FORMAT, string, wantsJson, type Command } from "./declaration.ts";
import { out } from "./output.ts";

interface Template {
  readonly TemplateName: string;
  readonly Description: string;
  /** Empty: it has no variable. */
  readonly Schema: string;
  readonly Template: string;
}

const NAME = string("the name of the templated policy, such as builtin/service");

export const TEMPLATE_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "acl templated-policy list",
    summary: "All templated policies",
    flags: { format: FORMAT },
    run: async (client, args) => {
      const all = await client.json<Fields>("acl/templated-policies");
      out(wantsJson(args) ? JSON.stringify(all, undefined, 4) : Object.keys(all).toSorted().join("\n"));
    },
  }),
  apiCommand({
    name: "acl templated-policy read",
    summary: "Shows a templated policy",
    flags: { name: NAME, meta: boolean("with its schema and its template"), format: FORMAT },
    run: async (client, args) => {
      const path = `acl/templated-policy/name/${encodeURIComponent(required(args, "name"))}`;
      const template = await client.json<Template>(path);
      printTextOrJson(args, template, (hasMeta) => templateText(template, hasMeta));
    },
  }),
  apiCommand({
    name: "acl templated-policy preview",
    summary: "Shows the rules of a templated policy for given variables",
    flags: { name: NAME, var: VARIABLE, file: string("a file with the policy and its variables"), format: FORMAT },
    run: preview,
  }),
];

async function preview(client: ConsulClient, args: Args): Promise<void> {
  const [template, other] = templatesNamed(args, { name: "name", file: "file" });
  if (template === undefined)
    throw new UsageError("Cannot preview a templated policy without specifying -name or -file");
  if (other !== undefined) throw new UsageError("Can only preview a single templated policy at a time");
  const path = `acl/templated-policy/preview/${encodeURIComponent(String(template["TemplateName"]))}`;
  const policy = await client.json<Fields>(path, {
    method: "POST",
    body: JSON.stringify(template["TemplateVariables"]),
  });
  out(wantsJson(args) ? JSON.stringify(policy, undefined, 4) : policyText(policy, false));
}

function templateText({ TemplateName, Description, Schema, Template }: Template, hasMeta: boolean): string {
  const hasName = Schema !== "";
  return [
    `Name:            ${TemplateName}`,
    `Description:     ${Description}`,
    `Input variables:${hasName ? "\n\tName: String - Required" : " None"}`,
    "Example usage:",
    `\tconsul acl token create -templated-policy ${TemplateName}${hasName ? " -var name:web" : ""}`,
    ...(hasMeta && hasName ? ["Schema:", Schema, ""] : []),
    ...(hasMeta ? ["Raw Template:", Template] : []),
  ].join("\n");
}
