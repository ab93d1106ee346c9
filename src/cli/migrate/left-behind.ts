import { isObject } from "../../base/index.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import { addDifference, type Migration } from "./run.ts";

const CONFIG_KINDS =
  `service-defaults proxy-defaults service-router service-splitter service-resolver service-intentions
  ingress-gateway terminating-gateway api-gateway http-route tcp-route inline-certificate file-system-certificate
  mesh exported-services sameness-group jwt-provider control-plane-request-limit`.split(/\s+/);

/** What Consul stores and the command does not copy, with the route that lists it. */
const KINDS: readonly (readonly [plural: string, path: string])[] = [
  ["prepared queries", "query"],
  ["ACL roles", "acl/roles"],
  ["auth methods", "acl/auth-methods"],
  ["binding rules", "acl/binding-rules"],
  ["intentions", "connect/intentions"],
  ["cluster peerings", "peerings"],
  ["namespaces", "namespaces"],
  ["admin partitions", "partitions"],
  ...CONFIG_KINDS.map((kind) => [`${kind} config entries`, `config/${kind}`] as const),
];

/** Names what stays in Consul, and the kinds that the token cannot list completely. @throws Unreachable */
export async function nameLeftBehind(migration: Migration): Promise<void> {
  const { from, differences } = migration;
  const [, ...others] = await from.json<readonly string[]>("catalog/datacenters");
  addDifference(migration, others, "other datacenters were not copied (each needs its own Konsul cluster and run)");
  const hidden: string[] = [];
  for (const [plural, path] of KINDS) {
    try {
      const { status, headers, value } = await from.request(path, { expected: [403] });
      if (status === 403 || headers.has("x-consul-results-filtered-by-acls")) hidden.push(plural);
      const names = (Array.isArray(value) ? value : []).map(nameOf);
      // Everything that is copied is in the default namespace and partition.
      const isScope = path === "namespaces" || path === "partitions";
      const left = isScope ? names.filter((name) => name !== "default") : names;
      addDifference(migration, left, `${plural} were not copied`);
    } catch (cause) {
      // Consul responds with various errors if its version lacks the feature, or has it disabled.
      if (!(cause instanceof CommandFailed) || cause instanceof Unreachable) throw cause;
    }
  }
  if (hidden.length > 0)
    differences.push(`These are not copied, and --from-token may not list all of them: ${hidden.join(", ")}`);
}

function nameOf(item: unknown): string {
  const { Name, ID, SourceName, DestinationName } = isObject(item) ? item : {};
  if (typeof SourceName === "string") return `${SourceName} => ${String(DestinationName)}`;
  return typeof Name === "string" && Name !== "" ? Name : String(ID);
}
