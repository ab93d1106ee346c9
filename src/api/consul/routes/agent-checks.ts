import { checkPermission, permissionsForRows } from "../../../acl/index.ts";
import { isRenewed, localNode, retryWithoutLeader, unexpectedResult, withoutIdempotency } from "../../../app/index.ts";
import { firstBytes } from "../../../base/index.ts";
import { nodeInput, registration, SERF_HEALTH, type CheckStatus } from "../../../fsm/index.ts";
import { readFields } from "../body.ts";
import { badRequest, ConsulError, serverError } from "../consul-error.ts";
import { FILTER } from "../parameters.ts";
import { rejectUnrunnableChecks } from "../registry/check-fields.ts";
import { checkNamed, findInstance, findOrCatchUp, rejectOfClientAgent } from "../registry/find.ts";
import { readAgentCheck, statusOf } from "../registry/read-check.ts";
import { localRegistry } from "../registry/read-registry.ts";
import { checkFields } from "../registry/rows.ts";
import { CHECK } from "../registry/shapes.ts";
import { EMPTY, type Reply } from "../reply.ts";
import type { Call, Method, Route } from "../route.ts";
import { write } from "../writes.ts";

const REPORTS = { pass: "passing", warn: "warning", fail: "critical" } as const;

export const AGENT_CHECK_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "agent/checks",
    atClient: "local",
    needs: "checked-by-handler",
    summary: "The checks of this agent's node and services, by ID",
    query: FILTER,
    handle: list,
  },
  {
    method: "PUT",
    path: "agent/check/register",
    atClient: "local",
    needs: "checked-by-handler",
    summary: "Registers a check of a service, or of this agent's node",
    body: { json: "the check: Name, a type such as HTTP, TCP or TTL, and ServiceID for a service check" },
    handle: register,
  },
  {
    method: "PUT",
    path: "agent/check/deregister/{id}",
    atClient: "local",
    needs: "checked-by-handler",
    summary: "Deregisters a check",
    handle: async (call) => {
      const check = await findOrCatchUp(call, () => checkNamed(call));
      call.access.authorize(checkPermission(check, "write"));
      rejectOfClientAgent(call, check);
      await write(call, { kind: "registry-deregister", node: check.node, checkId: check.id });
      return EMPTY;
    },
  },
  ...(["PUT", "GET"] as const).flatMap((method) =>
    Object.entries(REPORTS).map(([word, status]) => reportRoute(method, word, status)),
  ),
  {
    method: "PUT",
    path: "agent/check/update/{id}",
    atClient: "local",
    effect: "heartbeat",
    needs: "checked-by-handler",
    summary: "Reports the status and the output of a TTL check",
    body: { json: "Status and Output" },
    handle: async (call) => {
      const fields = await readFields(call.request);
      fields.allowOnly("Status Output");
      const status = statusOf(fields);
      if (status === undefined) throw badRequest(`Invalid check status: ''`);
      return report(call, status, fields.text("Output"));
    },
  },
];

/** Old Python clients report by GET. */
function reportRoute(method: Method, word: string, status: CheckStatus): Route {
  return {
    method,
    path: `agent/check/${word}/{id}`,
    atClient: "local",
    effect: "heartbeat",
    needs: "checked-by-handler",
    summary: `Reports that a TTL check is ${status}`,
    query: { note: "the output of the check" },
    handle: async (call) => report(call, status, call.query.text("note") ?? ""),
  };
}

async function report(call: Call, status: CheckStatus, text: string): Promise<Reply> {
  // Old clients report by GET, but a cross-origin image request must not.
  const site = call.method === "GET" ? (call.request.headers.get("sec-fetch-site") ?? "none") : "none";
  if (!["none", "same-origin"].includes(site)) throw new ConsulError(403, "Permission denied");
  const check = await findOrCatchUp(call, () => checkNamed(call));
  call.access.authorize({ ...checkPermission(check, "write"), isOfHealth: check.service !== "" });
  rejectOfClientAgent(call, check);
  if (check.definition.kind !== "ttl")
    throw serverError(`CheckID ${JSON.stringify(check.id)} does not have associated TTL`);
  const output = shortened(text, check.definition.outputBytesMax);
  const { registry, clock } = call.context;
  const given = { node: check.node, checkId: check.id, status, output };
  const options = { forwards: true, confirm: withoutIdempotency(call.context, call).confirm };
  if (await retryWithoutLeader(clock, async () => isRenewed(await registry.report(given, options)))) return EMPTY;
  throw new ConsulError(
    404,
    `Unknown check ID ${JSON.stringify(check.id)}. Ensure that the check ID is passed, not the check name.`,
  );
}

/** Truncates the output to `bytesMax`, and appends its original size. */
function shortened(output: string, bytesMax: number): string {
  const size = Buffer.byteLength(output);
  return size <= bytesMax ? output : `${firstBytes(output, bytesMax)} ... (captured ${bytesMax} of ${size} bytes)`;
}

async function register(call: Call): Promise<Reply> {
  const { request, access, context } = call;
  const fields = await readFields(request);
  const name = fields.newName("Name");
  if (name === "") throw badRequest("Missing check name");
  const serviceId = fields.text("ServiceID");
  const instance = await findOrCatchUp(call, () => {
    const found = serviceId === "" ? undefined : findInstance(call, serviceId)?.instance;
    if (serviceId === "" || found !== undefined) return found;
    throw new ConsulError(404, `ServiceID ${JSON.stringify(serviceId)} does not exist`);
  });
  const node = instance?.node ?? localNode(context, call);
  const id = fields.newName("ID") || fields.newName("CheckID") || name;
  const check = readAgentCheck(fields, { id, name, serviceId });
  const given = nodeInput(node, { kind: "derived" });
  const command = registration(given, { checks: [check], skipNodeUpdate: true, keepStatus: true });
  for (const permission of permissionsForRows(context.replica.fsm.registry, command)) access.authorize(permission);
  rejectOfClientAgent(call, { node, serviceId });
  rejectUnrunnableChecks(call, [check]);
  const result = await write(call, command);
  if (result.kind !== "registry-registered") throw unexpectedResult(result);
  return EMPTY;
}

async function list(call: Call): Promise<Reply> {
  return localRegistry(
    call,
    (allows, gate) => ({
      shape: CHECK,
      find: (snapshot) => snapshot.checksOn(localNode(call.context, call)),
      show: ({ check, tags }, snapshot) => {
        const instance = snapshot.instanceWith(check);
        if (check.id === SERF_HEALTH || instance?.origin === "server" || !allows(checkPermission(check, "read")))
          return undefined;
        return { ...checkFields(check, tags, gate), CreateIndex: 0, ModifyIndex: 0 };
      },
    }),
    "CheckID",
  );
}
