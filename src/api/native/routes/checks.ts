import {
  badRequest,
  catchUp,
  instanceWithId,
  isRenewed,
  listedId,
  mayLag,
  noInstance,
  rejectOfClientAgent,
  write,
  type Context,
} from "../../../app/index.ts";
import type { ServiceEntry } from "../../../fsm/index.ts";
import { isStatusSet, statusCommand } from "../../../replica/index.ts";
import { CHECK_REPORT_BODY, jsonBody } from "../bodies/request-schemas.ts";
import { checkName, readCheckReport } from "../bodies/service-body.ts";
import { decodeName } from "../keys/key-path.ts";
import { FILTERS, PASSING, READ } from "../parameters.ts";
import { onCheck, onEveryService, onNamed } from "../permissions.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { CHECK_LIST, CHECK_UPDATED, SERVICE_HEALTH } from "../schemas/services.ts";
import { splitCheckId } from "../services/check-id.ts";
import { ID_IN_CHECK } from "../services/instance-address.ts";
import { checksOf, instanceFields } from "../services/instance-fields.ts";
import { instancesResponse } from "../services/matching-instances.ts";

/** Health checks of service instances. */
export function checkRoutes(router: Router): void {
  router
    .get("/health/service/:name", serviceHealth, {
      needs: onNamed("health", "read"),
      atClient: "cache",
      takesLinkToken: true,
      catalogRead: "service-health",
      summary: "Lists the instances of a service with their health checks",
      name: "the name of the service",
      query: [PASSING, ...FILTERS, ...READ],
      responses: { 200: SERVICE_HEALTH, 404: "the service has no instances" },
    })
    .get("/health/checks", listChecks, {
      needs: onEveryService("health"),
      atClient: "cache",
      takesLinkToken: true,
      catalogRead: "all-services",
      summary: "Lists all health checks",
      query: [...FILTERS, ...READ],
      responses: { 200: CHECK_LIST },
    })
    .put("/health/check/:id", updateCheck, {
      needs: onCheck,
      atClient: "local-or-server",
      instanceAddress: ID_IN_CHECK,
      effect: "heartbeat",
      summary: "Reports the status of a check",
      name: "the check ID, `service:NAME:INSTANCE`",
      body: jsonBody(CHECK_REPORT_BODY),
      idempotencyKey: "accepted",
      responses: {
        200: CHECK_UPDATED,
        404: "the check does not exist",
        ...WRITE_FAILURES,
        409: "the instance belongs to another client agent, or an idempotency key was reused",
      },
    });
}

async function serviceHealth(context: Context, call: Call, query: Query): Promise<Response> {
  const name = nameOf(call);
  return instancesResponse(context, call, query, {
    name,
    *fields(instances) {
      const checks: object[] = [];
      const show = (entry: ServiceEntry): object => {
        checks.push(...checksOf(entry));
        return instanceFields(entry);
      };
      yield ["instances", instances.map((entry) => entry && show(entry))];
      yield ["name", name];
      yield ["checks", checks.values()];
    },
  });
}

async function listChecks(context: Context, call: Call, query: Query): Promise<Response> {
  return instancesResponse(context, call, query, {
    fields: (instances) => [
      ["checks", instances.flatMap((entry) => (entry === undefined ? [entry] : checksOf(entry)))],
    ],
  });
}

/** The ID of a check is `service:NAME:INSTANCE`. */
async function updateCheck(context: Context, call: Call<typeof CHECK_UPDATED>): Promise<Response> {
  const { request, respond, caller } = call;
  const check = nameOf(call);
  const [kind, name = "", ...rest] = splitCheckId(check);
  if (kind !== "service" || name === "") throw badRequest("id", 'must be "service:NAME" or "service:NAME:INSTANCE"');
  const { registry } = context.replica.fsm;
  const given = rest.length === 0 ? name : rest.join(":");
  if (mayLag(context) && instanceWithId(registry, name, given) === undefined) await catchUp(context);
  const id = listedId(registry, name, given);
  if (isRunByCluster(context, name, rest)) {
    throw badRequest(
      "id",
      `names an active check, which Konsul runs itself; the application reports to service:${name}:INSTANCE`,
    );
  }
  const report = await readCheckReport(request);
  caller.confirm();
  rejectOfClientAgent(context, call, registry.instance(name, id));
  if (report.status === "passing") {
    if (!isRenewed(await context.registry.heartbeat(name, id))) throw noInstance(name, id);
  }
  if (report.status === "warning") context.registry.onWarning(name, id);
  const result = await write(context, call, statusCommand(context.replica.fsm, { name, id, ...report }));
  if (!isStatusSet(result)) throw noInstance(name, id);
  return respond.json({ message: "Updated", id: check, status: report.status });
}

function isRunByCluster(context: Context, name: string, rest: readonly string[]): boolean {
  const { services } = context.replica.fsm;
  if (services.get(name, rest.join(":")) !== undefined) return false;
  const row = services.get(name, rest.slice(0, -1).join(":"));
  return row?.checks.some((check) => check.name === rest.at(-1)) === true;
}

function nameOf({ rawName }: Call): string {
  return checkName("name", decodeName(rawName));
}
