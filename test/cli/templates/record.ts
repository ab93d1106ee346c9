// Writes down what consul-template gives for the templates in the YAML files beside this one; null: it refuses them.
//   go install github.com/hashicorp/consul-template@v0.41.1
//   bun test/cli/templates/record.ts "$(go env GOPATH)/bin/consul-template"
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { startAgent, stopAgents, temporaryFolder } from "../../api/agent.ts";
import { fill, SETTINGS } from "./data.ts";

const AT_ONCE = 4;
const [program = "consul-template"] = process.argv.slice(2);

async function rendered(template: string, address: string): Promise<string | null> {
  const [input, output] = ["in", "out"].map((name) => join(temporaryFolder(), name));
  writeFileSync(input ?? "", template);
  const words = ["-once", "-consul-addr", address, "-template", `${input}:${output}`];
  const child = Bun.spawn([program, ...words], { stdout: "ignore", stderr: "ignore", timeout: 10_000, env: {} });
  return (await child.exited) === 0 ? readFileSync(output ?? "", "utf8") : null;
}

const agent = await startAgent(SETTINGS);
await fill(agent.url);
for (const path of new Bun.Glob("*.yaml").scanSync({ cwd: import.meta.dir, absolute: true })) {
  const templates = Object.keys(parse(readFileSync(path, "utf8")));
  const results: (readonly [string, string | null])[] = [];
  for (let at = 0; at < templates.length; at += AT_ONCE) {
    const some = templates.slice(at, at + AT_ONCE);
    results.push(
      ...(await Promise.all(some.map(async (one) => [one, await rendered(one, new URL(agent.url).host)] as const))),
    );
  }
  writeFileSync(path, stringify(Object.fromEntries(results), { lineWidth: 0, singleQuote: true }));
}
await stopAgents();
process.exit(0);
