// `konsul watch --template` gives what consul-template gave for the same templates and data. record.ts wrote that down.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { parse } from "yaml";
import { Client } from "../../../src/cli/agent-api/client.ts";
import { ParsedArgs } from "../../../src/cli/command.ts";
import { evaluate } from "../../../src/cli/template/evaluate.ts";
import { unsupportedFunctionError } from "../../../src/cli/template/functions.ts";
import { parseTemplate } from "../../../src/cli/template/parse.ts";
import { follow } from "../../../src/cli/watch/follow.ts";
import type { Source, State } from "../../../src/cli/watch/source.ts";
import { startAgent, stopAgents } from "../../api/agent.ts";
import { fill, SETTINGS } from "./data.ts";

const THEMES = ["language", "keys", "catalog", "texts", "numbers", "lists", "encodings", "sprig"];

let render: ReturnType<typeof renderer>;

beforeAll(async () => {
  const { url } = await startAgent(SETTINGS);
  await fill(url);
  render = renderer(url);
});
afterAll(stopAgents);

/** Renders templates with the present data. */
function renderer(url: string, token = "") {
  const flags = new Map([
    ["http-addr", [url]],
    ["token", [token]],
  ]);
  const client = new Client(new ParsedArgs([], flags));
  const states = new Map<string, State | undefined>();
  return async (template: string) => rendered(template, client, states);
}

/** Evaluates it again until all that it asks for is known. */
async function rendered(text: string, client: Client, states: Map<string, State | undefined>): Promise<string> {
  const template = parseTemplate(text, unsupportedFunctionError);
  for (;;) {
    const unknown: Source[] = [];
    const missing: string[] = [];
    const state = (source: Source) => {
      const id = JSON.stringify(source);
      if (!states.has(id)) unknown.push(source);
      return states.get(id);
    };
    try {
      const result = evaluate(template, { state, wait: (what) => void missing.push(what) });
      if (unknown.length === 0) return missing.length === 0 ? result : `waits for ${missing.join()}`;
    } catch (cause) {
      if (unknown.length === 0) throw cause;
    }
    for (const source of unknown)
      states.set(JSON.stringify(source), (await follow(client, source, { isStale: false }).next()).value ?? undefined);
  }
}

async function resultOf(template: string): Promise<string | null> {
  try {
    return await render(template);
  } catch (cause) {
    if (cause instanceof Error && cause.name === "TemplateError") return null;
    throw cause;
  }
}

test.each(THEMES)("%s: each template gives the text of consul-template, or is refused as there", async (theme) => {
  const wanted = parse(readFileSync(join(import.meta.dir, `${theme}.yaml`), "utf8"));
  const templates = Object.keys(wanted);
  const results = await Array.fromAsync(templates, resultOf);
  expect(Object.fromEntries(templates.map((template, at) => [template, results[at]]))).toEqual(wanted);
});

test("what Konsul does not have is refused by its name, where an empty list would replace a good file", async () => {
  for (const [template, wanted] of [
    ['{{ service "web@dc2" }}', '"web@dc2" names the datacenter dc2, but this cluster is dc1'],
    ['\n{{ key "app/name@dc2" }}', "line 2: key: "],
    ['{{ service "web?peer=other" }}', "peer=other"],
    ['{{ service "web?ns=other" }}', "ns=other"],
    ['{{ connect "web" }}', "the function connect belongs to Connect"],
    ['{{ secret "a" }}', "the function secret needs Vault"],
    ["{{ nomadServices }}", "needs Nomad"],
    ["{{ peerings }}", "needs other clusters"],
    ['{{ service "web|heatlhy" }}', '"heatlhy" is not a status'],
  ] as const)
    expect(await render(template).then(() => "", String)).toContain(wanted);
});

test("what a token may not see is refused, where Consul's API gives an empty list", async () => {
  const agent = await startAgent({ "acl.enabled": true });
  const { secret } = (await agent.call("POST /acl/bootstrap")).body;
  const asRoot = async (request: string, body: unknown) => agent.call(request, body, { "x-konsul-token": secret });
  await asRoot("PUT /v1/catalog/register", { Node: "host1", Address: "10.0.0.1", Service: { Service: "web" } });
  await asRoot("PUT /v1/acl/policy", { Name: "web", Rules: 'service "web" { policy = "read" }' });
  const { body: made } = await asRoot("PUT /v1/acl/token", { Policies: [{ Name: "web" }] });
  const [withRight, without] = [renderer(agent.url, made.SecretID), renderer(agent.url)];
  for (const template of [
    "{{ range nodes }}{{ .Node }}{{ end }}",
    '{{ with node "host1" }}{{ range .Services }}{{ .Service }}{{ end }}{{ end }}',
    "{{ len services }}",
    '{{ len (service "web") }}',
    '{{ len (tree "app") }}',
    '{{ keyOrDefault "app/a" "standard" }}',
  ])
    expect(await without(template).then(() => "", String)).toMatch(/may not read|This needs/);
  expect(await withRight("{{ range nodes }}{{ .Node }}{{ end }}").then(() => "", String)).toContain(
    "may not read any node",
  );
  // As with earlier releases, the right to see a service is enough for its instances.
  expect(await withRight('{{ range service "web" }}{{ .Name }} {{ .Address }}{{ end }}')).toBe("web 10.0.0.1");
  expect(await withRight('{{ range service "web" }}{{ .Node }}{{ end }}').then(() => "", String)).toContain(
    "there is no field Node",
  );
});

test("the first evaluation has all data, where consul-template fails for want of them", async () => {
  for (const [template, wanted] of [
    ['{{ (index (service "web") 0).Address }}', "10.0.0.1"],
    ['{{ (index (tree "weights" | explode) "host1") }}', "10"],
    ['{{ key "none" }}', "waits for key none"],
    ['{{ safeLs "none" }}{{ safeTree "no" }}', "waits for key below none,key below no"],
  ] as const)
    expect([template, await render(template)]).toEqual([template, wanted]);
});
