import { printable, serversCalled, type NamedServer } from "../../base/index.ts";
import type { Client } from "../agent-api/client.ts";
import { listIn, toFields } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { instanceLabel } from "../services.ts";
import { plural, text } from "../terminal/output.ts";
import { namedServers, readServers, serverLabel } from "./named-servers.ts";
import { backupLine } from "./backup-line.ts";
import { brokenLinks } from "./broken-links.ts";
import { missingVoters } from "./missing-voters.ts";
import { voterHealth } from "./voter-health.ts";

type Fields = Readonly<Record<string, unknown>>;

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
  readonly judge: (body: Fields, client: Client) => Finding | Promise<Finding>;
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
    ...(voters === undefined ? [] : [ofServers((status) => status["voters"] === voters && isSettled(status))]),
    ...(tolerance === undefined ? [] : [ofServers((status) => Number(status["failure_tolerance"]) >= tolerance)]),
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

function countOf(args: ParsedArgs, flag: string): number | undefined {
  const given = args.one(flag);
  const min = flag === "failure-tolerance" ? 0 : 1;
  if (given === undefined) return undefined;
  if (/^\d+$/.test(given) && Number(given) >= min) return Number(given);
  throw new UsageError(`--${flag} must be a whole number of at least ${min}: it is "${given}"`);
}

export const READY: Condition = {
  path: "/health/ready",
  alsoJudges: 503,
  judge: ({ status, reason, message }) =>
    status === "ready"
      ? { isMet: true, text: "The agent is ready" }
      : { isMet: false, text: `The agent is not ready: ${printable(text(reason ?? message ?? "it gives no reason"))}` },
};

/** An agent of release 0.5.0 or earlier ignores the parameter. */
export const CAUGHT_UP: Condition = { ...READY, path: `${READY.path}?consistent` };

const HEALTHY = ofServers((status) => status["state"] === "healthy" && isSettled(status));

/** During a membership change the old voters count too, so the tolerance is lower than the voters suggest. */
function isSettled({ voters, healthy_voters: healthy, failure_tolerance: tolerance }: Fields): boolean {
  return healthy === voters && Number(tolerance) >= Math.floor((Number(voters) - 1) / 2);
}

function ofServers(holds: (status: Fields) => boolean): Condition {
  const judge = (status: Fields): Finding => {
    const { state, failure_tolerance: tolerance } = status;
    if (typeof tolerance !== "number") return { isMet: false, text: "The leader does not report the servers' health" };
    const sentences = [
      voterHealth(status),
      ...listIn(status, "nodes").flatMap((one) =>
        one["state"] === "unreachable"
          ? [`${serverLabel(namedServers(status["nodes"]), one["id"])} is unreachable`]
          : [],
      ),
      ...brokenLinks(status),
      ...missingVoters(status).map((line) => line.trim()),
      ...(status["clocks_disagree"] === true ? ["The servers' clocks disagree"] : []),
    ];
    return { isMet: state !== "unavailable" && holds(status), text: sentences.join(". ") };
  };
  return { path: "/cluster/status", judge };
}

function leaderIs(idOrName: string): Condition {
  const judge = ({ leader, nodes }: Fields): Finding => {
    const [servers, present] = [namedServers(nodes), toFields(leader)["id"]];
    const meant = serversCalled(servers, idOrName).map(({ id }) => id);
    if (meant.length > 1)
      throw new UsageError(`Several servers are named ${idOrName}: use one of the IDs ${meant.join(", ")}`);
    if (typeof present !== "string") return { isMet: false, text: "There is no leader" };
    return {
      isMet: present === (meant[0] ?? idOrName),
      text: `${serverLabel(servers, present)} is the leader`,
    };
  };
  return { path: "/cluster/status", judge };
}

function connectedIn(body: Fields): readonly unknown[] {
  return listIn(body, "machines").flatMap(({ name, state }) => (state === "here" ? [name] : []));
}

function machinesConnected(count: number): Condition {
  const judge = (body: Fields): Finding => {
    const { length } = connectedIn(body);
    return { isMet: length >= count, text: `${plural(length, "client agent is", "client agents are")} connected` };
  };
  return { path: "/machines", judge };
}

function machineConnected(name: string): Condition {
  const judge = (body: Fields): Finding => {
    const isMet = connectedIn(body).includes(name);
    return { isMet, text: `The client agent ${name} is ${isMet ? "" : "not "}connected` };
  };
  return { path: "/machines", judge };
}

function servicePasses(name: string, count: number): Condition {
  const judge = (body: Fields): Finding => {
    const { length } = listIn(body, "instances");
    return { isMet: length >= count, text: `${name} has ${plural(length, "passing instance")}` };
  };
  return { path: `/services/${encodeURIComponent(name)}?passing`, alsoJudges: 404, judge };
}

function instancePasses(name: string, id: string): Condition {
  const judge = (body: Fields): Finding => {
    const [found] = listIn(body, "instances");
    if (found === undefined)
      return { isMet: false, text: printable(text(body["message"] ?? `The servers do not have ${id} of ${name} yet`)) };
    const { status, confirmed, machine: node } = found;
    const subject = `The ${instanceLabel({ name, id, node })}`;
    return status === "passing" && confirmed === false
      ? { isMet: false, text: `${subject} has no confirmed result since its registration` }
      : { isMet: status === "passing", text: `${subject} is ${text(status)}` };
  };
  return {
    path: `/services/${encodeURIComponent(name)}?id=${encodeURIComponent(id)}&consistent`,
    alsoJudges: 404,
    judge,
  };
}

/** Later writes do not count, or the wait would never end on a busy cluster. */
function backedUp(): Condition {
  let target: unknown;
  let servers: readonly NamedServer[] | undefined;
  const judge = async (status: Fields, client: Client): Promise<Finding> => {
    const { state, index, snapshot_due: isSnapshotDue, partial } = status;
    if (partial === true) return { isMet: false, text: "The leader does not report the state of the backup" };
    if (status["read_only"] === true) throw new CommandFailed("Nothing is backed up, because backup.read_only is set");
    if (state === "off") throw new CommandFailed("Continuous backup is off: set backup.url on all servers");
    target ??= status["state_index"];
    const problems = Map.groupBy(listIn(status, "problems"), ({ kind }) => text(kind));
    if (problems.size > 0) servers ??= await readServers(client);
    const isShipped = typeof index === "number" && index >= Number(target);
    const sentences = [
      state === "ok" ? `Backed up to index ${text(index)}` : backupLine(status, Date.now()),
      ...(isSnapshotDue === true ? ["A snapshot is due"] : []),
      ...Array.from(problems.values(), (ofKind) => problemSentence(ofKind, servers ?? [])),
    ];
    // A message names an object of the store, which differs with each attempt.
    const cause = problems.size > 0 ? [...problems.keys()].toSorted().join() : undefined;
    return { isMet: state === "ok" && isShipped && isSnapshotDue !== true, text: sentences.join(". "), cause };
  };
  return { path: "/backup/status", judge };
}

function problemSentence(ofKind: readonly Fields[], servers: readonly NamedServer[]): string {
  const labels = new Set(ofKind.map(({ server }) => serverLabel(servers, server)));
  return printable(`On ${[...labels].toSorted().join(", ")}: ${text(ofKind[0]?.["message"])}`);
}
