// The release konsul in a namespace, and the application that uses it.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "bun:test";
import { AGENT_JIT } from "../../runner/prefixes.ts";
import { until } from "../../until.ts";
import { adminOf } from "../containers.ts";
import { IMAGE, Namespace } from "./namespace.ts";

export const UPGRADE = "helm upgrade konsul deploy/helm/konsul --reset-then-reuse-values";
export const ROLLED_OUT = "kubectl rollout status statefulset/konsul";
export const SLOWLY = { everyMs: 2000, withinMs: 300_000 };

/** Several releases share one small node, whose load must cause no election. */
export const TIMEOUTS = {
  KONSUL_RAFT_HEARTBEAT_TIMEOUT: "3s",
  KONSUL_RAFT_ELECTION_TIMEOUT: "3s",
  KONSUL_RAFT_LEADER_LEASE_TIMEOUT: "3s",
};
const LESS_JIT = Object.fromEntries(AGENT_JIT.filter((word) => word.startsWith("BUN_")).map((word) => word.split("=")));
export const SMALL = {
  extraEnvironment: { ...TIMEOUTS, ...LESS_JIT },
  antiAffinity: "preferred",
  resources: { requests: { cpu: "50m", memory: "128Mi" }, limits: { cpu: "2", memory: "1Gi" } },
};
export const RESTRICTED_POD = { runAsNonRoot: true, runAsUser: 10001, seccompProfile: { type: "RuntimeDefault" } };

/** Below the range of node ports. */
let nextPort = 20_000 + 100 * Math.floor(Math.random() * 100);

export class Release extends Namespace {
  readonly agents = {
    enabled: true,
    dataDirectory: "/var/lib/konsul-agent",
    httpPort: (nextPort += 1),
    dnsPort: (nextPort += 1),
  };
  #nodeId = "";

  /** Installs as the manual does, with konsul init. */
  async install(values: object = {}, script = this.block("reference/kubernetes.md", "install")): Promise<void> {
    const manual = Bun.YAML.parse(this.block("reference/kubernetes.md", "values.yaml"));
    this.write("values.yaml", {
      ...manual,
      image: { ...IMAGE, name: undefined },
      ...SMALL,
      agents: this.agents,
      ...values,
    });
    await this.sh(script);
    Object.assign(this.variables, adminOf(join(this.folder, "prod")));
    await this.startApplication("https");
  }

  /** Installs with the chart's defaults, which have ACLs and no TLS. */
  async installPlain(values: object = {}, chart = "deploy/helm/konsul"): Promise<void> {
    this.write("values.yaml", { image: { ...IMAGE, name: undefined }, ...SMALL, ...values });
    await this.sh(`helm install konsul ${chart} -f values.yaml; ${ROLLED_OUT}`);
    this.variables["KONSUL_TOKEN"] = await this.sh("kubectl exec konsul-0 -c konsul -- konsul acl bootstrap");
    await this.startApplication("http");
  }

  /** Enforces the Pod Security level restricted, and a quota that requires every request and limit. */
  async restrict(): Promise<void> {
    await this.sh(`kubectl label namespace ${this.name} pod-security.kubernetes.io/enforce=restricted
      kubectl create quota all --hard=requests.cpu=4,requests.memory=8Gi,limits.cpu=16,limits.memory=16Gi`);
  }

  async konsul(words: string, pod = "konsul-0"): Promise<string> {
    return this.sh(`kubectl exec ${pod} -c konsul -- konsul ${words} --token "$KONSUL_TOKEN"`);
  }

  async revision(): Promise<number> {
    return JSON.parse(await this.sh("helm status konsul -o json")).version;
  }

  /** The unique IDs of Konsul's pods, which a restart changes. */
  async podIds(): Promise<Record<string, string>> {
    const { items } = await this.get("pods -l app.kubernetes.io/instance=konsul");
    return Object.fromEntries(items.map(({ metadata }) => [metadata.name, metadata.uid]));
  }

  async startApplication(scheme: string): Promise<void> {
    const variables = {
      // The image has no other runtime than the one in its executable.
      BUN_BE_BUN: "1",
      API: `${scheme}://konsul.${this.name}.svc:8888`,
      TOKEN: this.variables["KONSUL_TOKEN"],
      AGENT_PORT: String(this.agents.httpPort),
    };
    const source = new Bun.Transpiler({ loader: "ts" }).transformSync(
      readFileSync(join(import.meta.dir, "application.ts")),
    );
    const container = {
      name: "application",
      image: IMAGE.name,
      command: ["tini", "--", "konsul", "-e", source.replaceAll("$", () => "$$")],
      env: [
        ...Object.entries(variables).map(([name, value]) => ({ name, value })),
        { name: "HOST_IP", valueFrom: { fieldRef: { fieldPath: "status.hostIP" } } },
      ],
      readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2 },
      resources: SMALL.resources,
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
    };
    const spec = { securityContext: RESTRICTED_POD, containers: [container] };
    await this.create({ apiVersion: "v1", kind: "Pod", metadata: { name: "application" }, spec });
    await this.sh("kubectl wait --for=condition=Ready pod/application --timeout=5m");
    await this.untilWritten();
  }

  /** Calls a route of application.ts. */
  async ask(route: string, question: object = {}) {
    const query = encodeURIComponent(JSON.stringify(question));
    const path = `/api/v1/namespaces/${this.name}/pods/application:8080/proxy/${route}?q=${query}`;
    return JSON.parse(await this.sh(`kubectl get --raw '${path}'`));
  }

  /** Waits for further acknowledged writes. Returns their total. */
  async untilWritten(): Promise<number> {
    const count = async () => (await this.ask("counts")).acknowledged;
    const before = await count();
    return until("writes succeed", count, { ...SLOWLY, is: (now) => now > before + 2 });
  }

  /** `first`: only so many of the acknowledged writes must have survived. */
  async expectNoLostWrite(first?: number): Promise<void> {
    await this.untilWritten();
    expect(await until("the keys are listed", async () => this.ask("lost", { first }), SLOWLY)).toEqual([]);
  }

  async expectNoFailedWrite(): Promise<void> {
    await this.expectNoLostWrite();
    expect((await this.ask("counts")).failures).toEqual([]);
  }

  /** Registers the application at its node's client agent, with a check that needs its header. */
  async register(): Promise<void> {
    await this.sh("kubectl rollout status daemonset/konsul-agent");
    const { podIP } = (await this.get("pod application")).status;
    const Check = { HTTP: `http://${podIP}:8080/health`, Interval: "1s", Header: { "X-Key": ["k"] } };
    await this.registerService({ Name: "web", Address: podIP, Port: 8080, Check });
    await this.expectRegistered();
  }

  async registerService(body: object): Promise<void> {
    const request = { to: "agent", method: "PUT", path: "/v1/agent/service/register", body };
    await until("the agent registers", async () => (await this.ask("call", request)).status, {
      ...SLOWLY,
      equals: 200,
    });
    this.#nodeId ||= await this.#agentId();
  }

  /** The agent is the same machine as at the registration, and has the service, which passes. */
  async expectService(name: string): Promise<void> {
    await this.sh("kubectl rollout status daemonset/konsul-agent");
    expect(await this.#agentId()).toBe(this.#nodeId);
    for (const request of [
      { to: "agent", path: `/v1/agent/service/${name}` },
      { path: `/v1/health/service/${name}?passing` },
    ]) {
      const is = ({ status, text }) => status === 200 && text.includes(`"${name}"`);
      await until(`${request.path} has it`, async () => this.ask("call", request), { ...SLOWLY, is });
    }
  }

  async expectRegistered(): Promise<void> {
    await this.expectService("web");
    const before = await this.ask("counts");
    const is = ({ withHeader, withoutHeader }) => withHeader > before.withHeader || withoutHeader > 0;
    expect(await until("the check runs", async () => this.ask("counts"), { ...SLOWLY, is })).toMatchObject({
      withoutHeader: 0,
    });
  }

  async #agentId(): Promise<string> {
    const self = async () => this.ask("call", { to: "agent", path: "/v1/agent/self" });
    const { text } = await until("the agent responds", self, { ...SLOWLY, is: ({ status }) => status === 200 });
    return JSON.parse(text).Config.NodeID;
  }
}
