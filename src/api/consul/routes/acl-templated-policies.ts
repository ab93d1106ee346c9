import { NO_GRANTS, problemOfGrants, TEMPLATES, type Template } from "../../../acl/index.ts";
import { variableIn } from "../acl/grants.ts";
import { syntheticPolicy, type Json } from "../acl/objects.ts";
import { readAclFields } from "../body.ts";
import { badRequest } from "../consul-error.ts";
import { READ } from "../parameters.ts";
import { decodedAgain } from "../query.ts";
import { read } from "../reads.ts";
import { json, type Reply } from "../reply.ts";
import type { Call, Route } from "../route.ts";

const MISSING = "Missing templated policy Name";

export const TEMPLATE_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "acl/templated-policies",
    needs: ["acl", "read"],
    summary: "All templated policies, by name",
    query: READ,
    handle: (call) => read(call, { scope: { all: "acl" }, handle: listTemplates }),
  },
  {
    method: "GET",
    path: "acl/templated-policy/name/{name}",
    needs: ["acl", "read"],
    missingNameError: MISSING,
    summary: "A templated policy",
    handle: oneTemplate,
  },
  {
    method: "POST",
    path: "acl/templated-policy/preview/{name}",
    needs: ["acl", "read"],
    effect: "read",
    missingNameError: MISSING,
    summary: "The rules of a templated policy, for given variables",
    body: { json: "Name, if the template has this variable" },
    handle: preview,
  },
];

/** The JSON schema of a template that takes a name, which is the only variable. */
const SCHEMA = { type: "object", properties: { name: { type: "string", minLength: 1 } }, required: ["name"] };

function templateFields(name: string, { description, variable, rules }: Template): Json {
  return {
    TemplateName: name,
    Schema: variable === undefined ? "" : JSON.stringify(SCHEMA, undefined, "\t"),
    Template: rules("{{.Name}}").join("\n"),
    Description: description,
  };
}

function listTemplates(): Reply {
  return json(Object.fromEntries(Array.from(TEMPLATES, ([name, one]) => [name, templateFields(name, one)])));
}

function oneTemplate(call: Call): Reply {
  const name = decodedAgain(call.name);
  const template = TEMPLATES.get(name);
  if (template === undefined) throw badRequest(`Invalid templated policy Name: ${name}`);
  return json(templateFields(name, template));
}

async function preview(call: Call): Promise<Reply> {
  const template = decodedAgain(call.name);
  const found = TEMPLATES.get(template);
  if (found === undefined) throw badRequest(`templated policy ${JSON.stringify(template)} does not exist`);
  const name = variableIn(await readAclFields(call.request, true));
  const invalid = problemOfGrants({ ...NO_GRANTS, templatedPolicies: [{ template, name, datacenters: [] }] });
  if (invalid !== undefined)
    throw badRequest(`validation error for templated policy: "${template}": Name ${invalid.problem}`);
  return json(syntheticPolicy(`synthetic policy generated from templated policy: ${template}`, found.rules(name)));
}
