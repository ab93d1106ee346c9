import { plural, printable, serversCalled, type NamedServer } from "../../base/index.ts";
import type {
  BackupStatus,
  ClusterStatus,
  ErrorResponse,
  MachineList,
  Readiness,
  Service,
} from "../../client/index.ts";
import { jsonOf, type ApiResponse, type Client } from "../agent-api/client.ts";
import type { ResponseOf } from "../agent-api/response-of.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { instanceLabel } from "../services.ts";
import { text } from "../terminal/output.ts";
import { namedServers, readServers, serverLabel } from "./named-servers.ts";
import { backupLine } from "./backup-line.ts";
import { brokenLinks } from "./broken-links.ts";
import { missingVoters } from "./missing-voters.ts";
import { voterHealth } from "./voter-health.ts";

/** The body of a condition that also judges an error response. */
type OrError<Body> = Partial<Body & Pick<ErrorResponse, "message">>;

export interface Finding {
  readonly isMet: boolean;
  /** The present state, as a sentence. */
  readonly text: string;
  /** Identifies the cause, if the text varies while the cause lasts. */
  readonly cause?: string | undefined;
}

export interface Condition {
  readonly path: string;
  /** A status besides 200 that describes the state, instead of being an error. */
  readonly alsoJudges?: number;
  readonly judge: (
    response: Pick<ApiResponse, "status" | "headers" | "bytes">,
    client: Client,
  ) => Finding | Promise<Finding>;
}

/** The conditions of `cluster wait`. Readiness is always the first: until then, an agent may report an old state. */
export function conditionsOf(args: ParsedArgs): readonly Condition[] {
  const [voters, tolerance, machines, instances] = ["voters", "failure-tolerance", "machines", "instances"].map(
    (flag) => countOf(args, flag),
  );
  if (instances !== undefined && !args.has("service")) throw new UsageError("--instances needs --service");
  const id = args.one("id");
  if (id !== undefined && args.all("service").length !== 1) throw new UsageError("--id needs exactly one --service");
  const named = [
    ...(voters === undefined ? [] : [ofServers((status) => status.voters === voters && isSettled(status))]),
    ...(tolerance === undefined ? [] : [ofServers((status) => (status.failure_tolerance ?? 0) >= tolerance)]),
    ...args.all("leader").map(leaderIs),
    ...(machines === undefined ? [] : [machinesConnected(machines)]),
    ...args.all("machine").map(machineConnected),
    ...args
      .all("service")
      .flatMap((name) => [
        ...(id === undefined || instances !== undefined ? [servicePasses(name, instances ?? 1)] : []),
        ...(id === undefined ? [] : [instancePasses(name, id)]),
      ]),
    ...(args.has("backup") ? [backedUp()] : []),
  ];
  return [READY, ...(named.length > 0 || args.has("ready") ? named : [HEALTHY])];
}

/** A condition on the response of this route. */
function ofRoute<Path extends string>(
  path: Path,
  judge: (body: ResponseOf<"GET", Path>, client: Client) => Finding | Promise<Finding>,
): Condition {
  return { path, judge: (response, client) => judge(jsonOf(response), client) };
}

function countOf(args: ParsedArgs, flag: string): number | undefined {
  const given = args.one(flag);
  const min = flag === "failure-tolerance" ? 0 : 1;
  if (given === undefined) return undefined;
  if (/^\d+$/.test(given) && Number(given) >= min) return Number(given);
  throw new UsageError(`--${flag} must be a whole number of at least ${min}: it is "${given}"`);
}

export const READY: Condition = {
  ...ofRoute("/health/ready", ({ status, reason, message }: OrError<Readiness>) =>
    status === "ready"
      ? { isMet: true, text: "The agent is ready" }
      : { isMet: false, text: `The agent is not ready: ${printable(reason ?? message ?? "it gives no reason")}` },
  ),
  alsoJudges: 503,
};

export const CAUGHT_UP: Condition = { ...READY, path: `${READY.path}?consistent` };

const HEALTHY = ofServers((status) => status.state === "healthy" && isSettled(status));

/** During a membership change the old voters count too, so the tolerance is lower than the voters suggest. */
function isSettled({ voters, healthy_voters: healthy, failure_tolerance: tolerance }: ClusterStatus): boolean {
  return healthy === voters && (tolerance ?? 0) >= Math.floor((voters - 1) / 2);
}

function ofServers(holds: (status: ClusterStatus) => boolean): Condition {
  const judge = (status: ClusterStatus): Finding => {
    const { state, failure_tolerance: tolerance } = status;
    if (tolerance === null) return { isMet: false, text: "The leader does not report the servers' health" };
    const servers = namedServers(status.nodes);
    const unreachable = status.nodes.filter((one) => one.state === "unreachable");
    const sentences = [
      voterHealth(status),
      ...unreachable.map(({ id }) => `${serverLabel(servers, id)} is unreachable`),
      ...brokenLinks(status),
      ...missingVoters(status, servers).map((line) => line.trim()),
      ...(status.clocks_disagree ? ["The servers' clocks disagree"] : []),
      ...(status.data_differs === true ? ["The servers have different data"] : []),
    ];
    return { isMet: state !== "unavailable" && holds(status), text: sentences.join(". ") };
  };
  return ofRoute("/cluster/status", judge);
}

function leaderIs(idOrName: string): Condition {
  const judge = ({ leader, nodes }: ClusterStatus): Finding => {
    const servers = namedServers(nodes);
    const present = leader?.id;
    const meant = serversCalled(servers, idOrName).map(({ id }) => id);
    if (meant.length > 1)
      throw new UsageError(`Several servers are named ${idOrName}: use one of the IDs ${meant.join(", ")}`);
    if (present === undefined) return { isMet: false, text: "There is no leader" };
    return {
      isMet: present === (meant[0] ?? idOrName),
      text: `${serverLabel(servers, present)} is the leader`,
    };
  };
  return ofRoute("/cluster/status", judge);
}

function connectedIn({ machines }: MachineList): readonly string[] {
  return machines.flatMap(({ name, state }) => (state === "here" ? [name] : []));
}

function machinesConnected(count: number): Condition {
  const judge = (body: MachineList): Finding => {
    const { length } = connectedIn(body);
    return { isMet: length >= count, text: `${plural(length, "client agent is", "client agents are")} connected` };
  };
  return ofRoute("/machines", judge);
}

function machineConnected(name: string): Condition {
  const judge = (body: MachineList): Finding => {
    const isMet = connectedIn(body).includes(name);
    return { isMet, text: `The client agent ${name} is ${isMet ? "" : "not "}connected` };
  };
  return ofRoute("/machines", judge);
}

function servicePasses(name: string, count: number): Condition {
  const judge = ({ instances: { length } = [] }: OrError<Service>): Finding => {
    return { isMet: length >= count, text: `${name} has ${plural(length, "passing instance")}` };
  };
  return { ...ofRoute(`/services/${encodeURIComponent(name)}?passing`, judge), alsoJudges: 404 };
}

function instancePasses(name: string, id: string): Condition {
  const judge = ({ instances: [found] = [], message }: OrError<Service>): Finding => {
    if (found === undefined)
      return { isMet: false, text: printable(message ?? `The servers do not have ${id} of ${name} yet`) };
    const { status, confirmed, machine: node } = found;
    const subject = `The ${instanceLabel({ name, id, node })}`;
    return status === "passing" && confirmed === false
      ? { isMet: false, text: `${subject} has no confirmed result since its registration` }
      : { isMet: status === "passing", text: `${subject} is ${text(status)}` };
  };
  return {
    ...ofRoute(`/services/${encodeURIComponent(name)}?id=${encodeURIComponent(id)}&consistent`, judge),
    alsoJudges: 404,
  };
}

/** Later writes do not count, or the wait would never end on a busy cluster. */
function backedUp(): Condition {
  let target: number | undefined;
  let servers: readonly NamedServer[] | undefined;
  const judge = async (status: BackupStatus, client: Client): Promise<Finding> => {
    const { state, index, snapshot_due: isSnapshotDue, partial } = status;
    if (partial === true) return { isMet: false, text: "The leader does not report the state of the backup" };
    if (status.read_only === true) throw new CommandFailed("Nothing is backed up, because backup.read_only is set");
    if (state === "off") throw new CommandFailed("Continuous backup is off: set backup.url on all servers");
    target ??= status.state_index;
    const problems = Map.groupBy(status.problems, ({ kind }) => kind);
    if (problems.size > 0) servers ??= await readServers(client);
    const isShipped = typeof index === "number" && index >= Number(target);
    const sentences = [
      state === "ok" ? `Backed up to index ${text(index)}` : backupLine(status, Date.now()),
      ...(isSnapshotDue ? ["A snapshot is due"] : []),
      ...Array.from(problems.values(), (ofKind) => problemSentence(ofKind, servers ?? [])),
    ];
    // A message names an object of the store, which differs with each attempt.
    const cause = problems.size > 0 ? [...problems.keys()].toSorted().join() : undefined;
    return { isMet: state === "ok" && isShipped && !isSnapshotDue, text: sentences.join(". "), cause };
  };
  return ofRoute("/backup/status", judge);
}

function problemSentence(ofKind: BackupStatus["problems"], servers: readonly NamedServer[]): string {
  const labels = new Set(ofKind.map(({ server }) => serverLabel(servers, server)));
  return printable(`On ${[...labels].toSorted().join(", ")}: ${text(ofKind[0]?.message)}`);
}
