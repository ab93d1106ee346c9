// A reader of docs/reference/login.md: an agent with ACLs, and shells for its administrator and for workloads.
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "bun:test";
import { startAgent } from "../../api/agent.ts";
import { KONSUL, temporaryFolder, tracked } from "../agent-process.ts";
import { testedBlock } from "../runbooks/pages.ts";

export type Reader = Awaited<ReturnType<typeof startReader>>;

export const block = (name: string) => testedBlock("reference/login.md", name);

export async function startReader() {
  const agent = await startAgent({ "acl.enabled": true });
  const token = (await agent.call("POST /acl/bootstrap")).body.secret;
  const folder = temporaryFolder();
  mkdirSync(join(folder, "bin"));
  symlinkSync(KONSUL, join(folder, "bin", "konsul"));
  const base = { PATH: `${folder}/bin:${process.env["PATH"]}`, HOME: folder, KONSUL_HTTP_ADDR: agent.url };

  async function run(script: string, environment = {}) {
    // The page's own issuers must have been replaced.
    expect(script).not.toContain("https://");
    const env = { ...base, ...environment };
    const child = tracked(Bun.spawn(["bash", "-euo", "pipefail", "-c", script], { cwd: folder, env, stderr: "pipe" }));
    const [out, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    return { isOk: (await child.exited) === 0, out: out.trim(), problems };
  }

  async function sh(script: string, environment = {}) {
    const { isOk, out, problems } = await run(script, environment);
    if (!isOk) throw new Error(`${script}\n${out}\n${problems}`);
    return out;
  }

  const admin = async (request: string, body?: object) => agent.call(request, body, { "x-konsul-token": token });
  return {
    sh,
    admin,
    asAdmin: async (script: string, environment = {}) => sh(script, { KONSUL_TOKEN: token, ...environment }),
    write: (name: string, text: string) => writeFileSync(join(folder, name), text),
    /** The name of who last wrote this key. */
    authorOf: async (key: string) => (await admin(`GET /kv/${key}?versions`)).body.versions[0].by_subject.name,
    /** Logs in. Returns those of the keys that the token may write, or the reason of the refusal. */
    async writable(method: string, jwt: string, keys: readonly string[] = []) {
      const { status, body } = await agent.call("POST /acl/login", { auth_method: method, bearer_token: jwt });
      if (status !== 200) return body.reason;
      const put = async (key: string) => agent.call(`PUT /kv/${key}`, "1", { "x-konsul-token": body.secret });
      const responses = await Promise.all(keys.map(put));
      return keys.filter((_, at) => responses[at].status === 200);
    },
  };
}

/** The pod's commands, and the checks that hold for both auth methods. `jwtOf` takes `NAMESPACE/ACCOUNT`. */
export async function checkKubernetes(reader: Reader, jwtOf: (account: string, audience: string) => Promise<string>) {
  const [{ volumeMounts }] = Bun.YAML.parse(block("pod.yaml")).spec.containers;
  const { audience, path } = Bun.YAML.parse(block("pod.yaml")).spec.volumes[0].projected.sources[0].serviceAccountToken;
  reader.write(path, await jwtOf("shop/web", audience));
  await reader.sh(block("kubernetes-job").replace(volumeMounts[0].mountPath, "."));
  expect(await reader.authorOf("apps/shop/web/colour")).toMatch(/shop[:/]web$/);
  const keys = ["apps/shop/web/a", "apps/shop/web-admin/a", "apps/other/web/a"];
  const writable = async (account: string, of = audience) =>
    reader.writable("kubernetes", await jwtOf(account, of), keys);
  expect(await writable("shop/web")).toEqual([keys[0]]);
  expect(await writable("shop/web-admin")).toEqual([keys[1]]);
  expect(await writable("other/web")).toBe("no-binding");
  expect(await writable("shop/web", "api-server")).toBe("invalid-token");
}
