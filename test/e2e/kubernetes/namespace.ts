// A namespace of one scenario, and an operator's shell for it.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KONSUL } from "../agent-process.ts";
import { testedBlock } from "../runbooks/pages.ts";

export const TOP = join(import.meta.dir, "..", "..", "..");
export const KUBECONFIG = process.env["CHART_TEST_KUBECONFIG"];

function toImage(name = "") {
  const at = name.lastIndexOf(":");
  return { name, repository: name.slice(0, at), tag: name.slice(at + 1) };
}
export const IMAGE = toImage(process.env["CHART_TEST_IMAGE"]);
export const PREVIOUS_IMAGE = toImage(process.env["CHART_TEST_PREVIOUS_IMAGE"]);
export const RELEASED_IMAGE = toImage(process.env["CHART_TEST_RELEASED_IMAGE"]);

const COMMAND_SECONDS_MAX = "600";

export class Namespace {
  readonly name: string;
  readonly folder = mkdtempSync(join(tmpdir(), "konsul-kubernetes-"));
  /** The variables of the shell, such as those of admin.env. */
  readonly variables: Record<string, string>;

  constructor(scenario: string) {
    this.name = `konsul-test-${scenario}-${crypto.randomUUID().slice(0, 6)}`;
    mkdirSync(join(this.folder, "bin"));
    symlinkSync(KONSUL, join(this.folder, "bin", "konsul"));
    symlinkSync(join(TOP, "deploy"), join(this.folder, "deploy"));
    const config = Bun.YAML.parse(readFileSync(KUBECONFIG, "utf8"));
    config.contexts[0].context.namespace = this.name;
    this.write("kubeconfig", config);
    this.variables = {
      PATH: `${this.folder}/bin:${process.env["PATH"]}`,
      HOME: process.env["HOME"] ?? this.folder,
      KUBECACHEDIR: join(this.folder, "cache"),
      KUBECONFIG: join(this.folder, "kubeconfig"),
    };
  }

  write(file: string, content: object): void {
    writeFileSync(join(this.folder, file), JSON.stringify(content), { mode: 0o600 });
  }

  async attempt(script: string) {
    const command = ["timeout", COMMAND_SECONDS_MAX, "bash", "-euo", "pipefail", "-c", script];
    const child = Bun.spawn(command, { cwd: this.folder, env: this.variables, stderr: "pipe" });
    const [out, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    return { isOk: (await child.exited) === 0, out: out.trim(), problems };
  }

  async sh(script: string): Promise<string> {
    const { isOk, out, problems } = await this.attempt(script);
    if (!isOk) throw new Error(`Failed: ${script}\n${out}\n${problems}`);
    return out;
  }

  /** The error output of a command that must fail. */
  async refusal(script: string): Promise<string> {
    const { isOk, problems } = await this.attempt(script);
    if (isOk) throw new Error(`Succeeded, and should not have: ${script}`);
    return problems;
  }

  async get(what: string) {
    return JSON.parse(await this.sh(`kubectl get ${what} -o json`));
  }

  async create(manifest: object): Promise<void> {
    this.write("manifest.json", manifest);
    await this.sh("kubectl create -f manifest.json");
  }

  /** A block of the manual, with this namespace and the image in place of its placeholders. */
  block(page: string, name: string): string {
    return testedBlock(page, name)
      .replaceAll("REGISTRY/konsul", IMAGE.repository)
      .replaceAll("VERSION", IMAGE.tag)
      .replaceAll(".default.svc", `.${this.name}.svc`)
      .replaceAll(/(?<=namespace:? )shop/g, this.name);
  }

  async describe(): Promise<string> {
    const logs = "kubectl logs $pod --all-containers --prefix --tail=200 | grep -v 'Slow request' | tail -15 || true";
    const events = "kubectl get events --field-selector type=Warning | tail -20";
    return (
      await this.attempt(`kubectl get pods,pvc; ${events}; for pod in $(kubectl get pods -o name); do ${logs}; done`)
    ).out;
  }

  async remove(): Promise<void> {
    await this.attempt(`kubectl delete namespace ${this.name} --wait=false`);
    rmSync(this.folder, { recursive: true });
  }
}
