import { isDeepStrictEqual } from "node:util";
import { EMPTY_BYTES, format, pause, repeat, type Clock, type LogIndex, type MemberKey } from "../../base/index.ts";
import {
  createKonsulFsm,
  differences,
  encodeCommand,
  healthCheck,
  isMaintenance,
  nodeInput,
  registration,
  rowsOn,
  type CheckInput,
  type CheckRow,
  type Command,
  type KonsulFsm,
  type NodeRows,
  type RegistryChange,
  type ResultOf,
  type ServiceRegister,
  type ServiceWrite,
} from "../../fsm/index.ts";
import { Replica, type ReplicaOptions, type WriteOptions, type WriteOutcome } from "../../replica/index.ts";
import type { Declared } from "../declared-services.ts";
import {
  indexOfService,
  nodeWritesFormat,
  readServices,
  writtenFormat,
  type Written,
} from "../protocol/node-writes.ts";
import type { Link } from "./link.ts";
import { LocalNode } from "./local-node.ts";
import type { ServiceStore } from "./service-store.ts";

export interface LocalServicesOptions {
  readonly clock: Clock;
  readonly self: MemberKey;
  /** The name of this machine. */
  readonly name: string;
  readonly limits: ReplicaOptions["limits"];
  readonly link: Pick<Link, "server" | "serverUntil">;
  /** The copy of the registry as the servers know it; its index is 0 where there is none. */
  readonly copy: Pick<KonsulFsm, "registry" | "services" | "stateIndex">;
  readonly memory: ServiceStore;
  /** What the servers do not take, and why; empty: they know all services of this machine. */
  readonly onRefused: (why: string) => void;
}

const NOTHING: NodeRows = { instances: [], checks: [] };
const COMPARE_MS = 5_000;
/** A program waits so long for servers before its registration counts as taken here. */
const SERVER_MS_MAX = 1_500;
const RESPONSE_MS_MAX = 5_000;
const AGAIN_MS = 200;
/** Of one call. It fits into a frame together with one more command. */
const PART_BYTES = 1024 * 1024;

/**
 * The services of this machine and their checks. What happens here is true: the servers are told of each change before a
 * program gets its answer, and of all that they do not know as soon as one of them can be reached.
 */
export class LocalServices extends Replica {
  readonly node: LocalNode;
  readonly #options: LocalServicesOptions;
  /** What the servers know, and whether that is read from the copy. */
  #told: NodeRows & { readonly isCopy?: boolean } = NOTHING;
  /** Ids of the checks of maintenance that the servers were last told. */
  #agreed: ReadonlySet<string>;
  /** The services that changed in the present write. */
  readonly #touched = new Set<string>();
  /** Something changed that is not in the memory yet. */
  #isTouched = false;
  /** Of whoever registered the services, by their ids. */
  #tokens: Map<string, string>;
  #declared: Declared | undefined;
  /** Checks of the machine itself that came from files. */
  #fileChecks: ReadonlySet<string> = new Set();
  #last: Promise<unknown> = Promise.resolve();
  /** A copy with this index has all that the servers were told. */
  writtenTo: LogIndex = 0;
  /** The index of each service in the cluster, as its last write gave it. */
  readonly #indexes = new Map<string, LogIndex>();
  /** The servers do not know everything yet. */
  isPending = false;
  /** What keeps the servers from writing it until somebody acts; empty: nothing that is known. */
  #obstacle = "";
  /** Whether this machine knows all of its services. Before that, it removes none that it does not know. */
  #isWhole: boolean;
  #isListed = false;
  readonly #endLooks: () => void;

  constructor(options: LocalServicesOptions) {
    const { clock, self, name, limits, memory } = options;
    const fsm = createKonsulFsm({ watchWindow: 1, onlyNode: name });
    const node = new LocalNode({ clock, self, fsm });
    super({ node, fsm, clock, limits });
    this.node = node;
    this.#options = options;
    this.#isWhole = memory.isReady;
    this.#tokens = new Map(memory.tokens);
    const own = registration(nodeInput(name), { checks: [healthCheck("passing")] });
    for (const command of [{ kind: "registry-convert" } as const, own, ...memory.commands]) this.#apply(command);
    this.#agreed = memory.agreed;
    fsm.registry.onChange((change) => this.#onChange(change));
    this.#endLooks = repeat(clock, COMPARE_MS, async () => this.#inTurn(async () => this.#look()));
  }

  override async write<C extends Command>(command: C, terms: WriteOptions = {}): Promise<WriteOutcome<ResultOf<C>>> {
    return this.#inTurn(async () => {
      this.#touched.clear();
      const outcome = await super.write(this.#withOwnIndex(command), terms);
      if (outcome.kind !== "done") return outcome;
      const denied = this.#isTouched ? await this.#tellWritten(terms.secret, registers(command)) : undefined;
      if (denied !== undefined) return { kind: "refused", refusal: { kind: "denied", reason: denied.reason } };
      const { result } = outcome;
      const own = "modifyIndex" in result ? { ...result, modifyIndex: this.#clusterIndex(command) } : result;
      return { ...outcome, index: this.writtenTo, result: own };
    });
  }

  /** Returns what the servers do not allow: then it is taken back here, too. */
  async #tellWritten(secret: string | undefined, isOwner: boolean): Promise<Denied | undefined> {
    const before = new Map(this.#tokens);
    const ids = new Set(this.#touched);
    if (secret !== undefined) for (const id of ids) this.#tokens.set(id, secret);
    const denied = (await this.#tell()).find(({ serviceId }) => ids.has(serviceId));
    if (this.#obstacle !== "") this.#options.onRefused(this.#obstacle);
    if (denied !== undefined) {
      this.#tokens = before;
      this.#takeBack(ids);
    }
    // The token of the registration goes on counting.
    if (!isOwner) for (const [id, token] of before) if (id !== "" && ids.has(id)) this.#tokens.set(id, token);
    this.#remember();
    return denied;
  }

  /** The index that clients find in a service of the native API everywhere else. */
  #clusterIndex(command: Command): LogIndex {
    const { copy, name } = this.#options;
    const own = isRegistration(command) ? this.fsm.registry.instance(command.name, command.id)?.instance : undefined;
    if (own === undefined) return this.writtenTo;
    return this.#indexes.get(own.id) ?? indexOfService(copy, name, own.id);
  }

  #withOwnIndex<C extends Command>(command: C): C {
    if (!isRegistration(command) || command.cas === undefined || command.cas === 0) return command;
    const isSame = command.cas === this.#clusterIndex(command);
    // No row has the index 1.
    return { ...command, cas: isSame ? this.fsm.services.get(command.name, command.id)?.modifyIndex : 1 };
  }

  /** Whether the servers have this machine in the registry: then they take what stands there. */
  onListed(isListed: boolean): void {
    this.#isListed = isListed;
    void this.#inTurn(async () => this.#look());
  }

  /** Takes over what the files of this machine say of its services. What they no longer name is removed. */
  async declare(declared: Declared): Promise<void> {
    this.#declared = declared;
    return this.#inTurn(async () => {
      this.#applyDeclared();
      await this.#tellNews();
    });
  }

  override stop(): void {
    this.#endLooks();
    super.stop();
  }

  async #look(): Promise<void> {
    if (!this.#isListed) {
      // The tokens of its services may allow this machine to take over the node of its name.
      if (this.isPending && this.#tokens.size > 0) await this.#tell();
      return;
    }
    if (!this.#isWhole) await this.#takeOver();
    if (this.#isWhole) await this.#compare();
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#last.then(work, work);
    this.#last = done;
    return done;
  }

  #apply(command: Command): void {
    this.node.propose(encodeCommand(command), 0, () => undefined);
  }

  #onChange({ instances, checks }: RegistryChange): void {
    this.#isTouched = true;
    for (const { row } of instances) if (row !== undefined) this.#touched.add(row.id);
    for (const { row } of checks) if (row !== undefined) this.#touched.add(row.serviceId);
  }

  /** Learns from the servers what ran here before this process, which has no memory of it. */
  async #takeOver(): Promise<void> {
    const outcome = await this.#options.link.server?.call("services", EMPTY_BYTES, RESPONSE_MS_MAX);
    const commands = outcome?.kind === "answer" ? readServices(outcome.body) : undefined;
    if (commands === undefined) return;
    const { instances, checks } = rowsOn(this.fsm.registry, this.#options.name);
    const known = new Set([...instances, ...checks].map(({ id }) => id));
    for (const command of commands) {
      if (command.kind !== "registry-register") continue;
      const id = command.service?.id ?? command.checks[0]?.id ?? "";
      if (!known.has(id)) this.#apply({ ...command, checks: command.checks.map(runHere) });
    }
    this.#isWhole = true;
    this.#applyDeclared();
    this.#remember();
  }

  #applyDeclared(): void {
    if (this.#declared === undefined) return;
    const { name } = this.#options;
    const { rows, tokens } = this.#declared;
    const own = rowsOn(this.fsm.registry, name);
    const instances = own.instances.filter(({ origin }) => origin === "file");
    const ids = new Set(instances.map(({ id }) => id));
    const isOfFile = ({ serviceId, id }: CheckRow): boolean =>
      serviceId === "" ? this.#fileChecks.has(id) : ids.has(serviceId);
    const known = new Map(own.checks.map((check) => [check.id, check]));
    const checks = rows.checks.map((check) => withState(check, known.get(check.id)));
    const before = { instances, checks: own.checks.filter(isOfFile) };
    for (const { command } of differences(name, { instances: rows.instances, checks }, before)) this.#apply(command);
    this.#fileChecks = new Set(rows.checks.filter(({ serviceId }) => serviceId === "").map(({ id }) => id));
    for (const [id, token] of tokens) this.#tokens.set(id, token);
  }

  async #tellNews(): Promise<void> {
    const denied = await this.#tell();
    const refused = denied.map(({ serviceId, reason }) => `${serviceId}: ${reason}`);
    this.#options.onRefused(this.#obstacle === "" ? refused.join("; ") : this.#obstacle);
    if (this.#isTouched) this.#remember();
  }

  /** Others may have changed what stands on this node, as a restore does. */
  async #compare(): Promise<void> {
    const { copy, name } = this.#options;
    if (copy.stateIndex < Math.max(1, this.writtenTo)) return;
    const known = rowsOn(copy.registry, name);
    this.#takeOverMaintenance(known);
    this.#told = { ...known, isCopy: true };
    await this.#tellNews();
  }

  /** An operator may begin and end a maintenance here or at any server: what happened there since then counts here. */
  #takeOverMaintenance({ instances, checks }: NodeRows): void {
    const own = rowsOn(this.fsm.registry, this.#options.name);
    const [here, there] = [own.checks, checks].map(maintenanceIn);
    // Where the services are gone, too, nobody has ended it: the machine was forgotten, or the cluster is a new one.
    const isKnown = (serviceId: string): boolean =>
      own.instances.length === 0 || instances.some(({ id }) => serviceId === "" || id === serviceId);
    const isEnded = ({ id, serviceId }: CheckRow): boolean =>
      this.#agreed.has(id) && there?.has(id) === false && isKnown(serviceId);
    const isBegun = ({ id, serviceId }: CheckRow): boolean =>
      there?.has(id) === true && here?.has(id) === false && !this.#agreed.has(id) && services.has(serviceId);
    const services = new Set(["", ...own.instances.map(({ id }) => id)]);
    const wanted = [...own.checks.filter((check) => !isEnded(check)), ...checks.filter(isBegun)];
    for (const { command } of differences(this.#options.name, { ...own, checks: wanted }, own)) this.#apply(command);
  }

  /** Tells the servers what they do not know. Returns what they do not allow. */
  async #tell(): Promise<readonly Denied[]> {
    const { name } = this.#options;
    const own = rowsOn(this.fsm.registry, name);
    const writes = differences(name, own, this.#told);
    const written = writes.length === 0 ? NOTHING_NEW : await this.#send(writes);
    this.isPending = written === undefined;
    if (written === undefined) return [];
    this.writtenTo = Math.max(this.writtenTo, written.index);
    for (const { id, index } of written.services) this.#indexes.set(id, index);
    const denied = written.denied.flatMap(({ at, reason }) => {
      const write = writes[at];
      return write === undefined ? [] : [{ ...write, reason }];
    });
    this.#told = denied.length === 0 ? own : mixed(own, this.#told, new Set(denied.map(({ serviceId }) => serviceId)));
    const agreed = maintenanceIn(this.#told.checks);
    this.#isTouched ||= !isDeepStrictEqual(agreed, this.#agreed);
    this.#agreed = agreed;
    return denied;
  }

  /** Undefined: no server has taken it. The same may be sent again, as it says how things are. */
  async #send(writes: readonly ServiceWrite[]): Promise<Written | undefined> {
    const asked = writes.map(({ serviceId, command }) => ({
      token: this.#tokens.get(serviceId) ?? "",
      command: encodeCommand(command),
    }));
    let [all, from] = [NOTHING_NEW, 0];
    while (from < asked.length) {
      const to = endOfPart(asked, from);
      const part = await this.#sendPart(format.encode(nodeWritesFormat, asked.slice(from, to)));
      if (part === undefined) return undefined;
      const denied = part.denied.map(({ at, reason }) => ({ at: at + from, reason }));
      all = { ...part, services: [...all.services, ...part.services], denied: [...all.denied, ...denied] };
      from = to;
    }
    return all;
  }

  async #sendPart(body: Uint8Array): Promise<Written | undefined> {
    const { clock, link } = this.#options;
    // Nobody waits for servers that were not there the last time.
    const end = clock.now() + (this.isPending ? 0 : SERVER_MS_MAX);
    this.#obstacle = "";
    for (;;) {
      const server = await link.serverUntil(end);
      const outcome = await server?.call("write", body, RESPONSE_MS_MAX);
      const written =
        outcome?.kind === "answer" && outcome.body.length > 0 ? format.decode(writtenFormat, outcome.body) : undefined;
      if (written?.isDone === true) return written;
      this.#obstacle = written?.obstacle ?? "";
      if (clock.now() >= end || this.#obstacle !== "") return undefined;
      await pause(clock, AGAIN_MS);
    }
  }

  #takeBack(ids: ReadonlySet<string>): void {
    const { name } = this.#options;
    const own = rowsOn(this.fsm.registry, name);
    for (const { command } of differences(name, mixed(own, this.#told, ids), own)) this.#apply(command);
  }

  #remember(): void {
    this.#isTouched = false;
    const { name, memory } = this.#options;
    const own = rowsOn(this.fsm.registry, name);
    const ids = new Set(["", ...own.instances.map(({ id }) => id)]);
    for (const known of [this.#tokens, this.#indexes])
      for (const id of known.keys()) if (!ids.has(id)) known.delete(id);
    const commands = differences(name, own, NOTHING).map(({ command }) => command);
    memory.save({ commands, tokens: this.#tokens, agreed: this.#agreed });
  }
}

function endOfPart(asked: readonly { readonly command: Uint8Array }[], from: number): number {
  let size = 0;
  const end = asked.findIndex(({ command }, at) => at >= from && (size += command.length) >= PART_BYTES);
  return end === -1 ? asked.length : end + 1;
}

/** The check as it stands in a file, with the status that it has already. */
function withState(check: CheckRow, known: CheckRow | undefined): CheckRow {
  if (known === undefined || !isDeepStrictEqual(check.definition, known.definition)) return check;
  const { status, output, isExpired } = known;
  return { ...check, status, output, isExpired };
}

function maintenanceIn(checks: readonly CheckRow[]): ReadonlySet<string> {
  return new Set(checks.filter(isMaintenance).map(({ id }) => id));
}

/** Whether it registers a service. Others report about its checks, add some, or begin a maintenance. */
function registers(command: Command): boolean {
  return isRegistration(command) || (command.kind === "registry-register" && command.service !== undefined);
}

function isRegistration(command: Command): command is ServiceRegister {
  return command.kind === "service-register" || command.kind === "service-register-checked";
}

interface Denied extends ServiceWrite {
  readonly reason: string;
}

const NOTHING_NEW: Written = { isDone: true, index: 0, services: [], denied: [], obstacle: "" };

/** The rows of these services as they were before, and all others. */
function mixed(rows: NodeRows, before: NodeRows, ids: ReadonlySet<string>): NodeRows {
  const pick = <Row>(idOf: (row: Row) => string, now: readonly Row[], then: readonly Row[]): readonly Row[] => [
    ...now.filter((row) => !ids.has(idOf(row))),
    ...then.filter((row) => ids.has(idOf(row))),
  ];
  return {
    instances: pick(({ id }) => id, rows.instances, before.instances),
    checks: pick(({ serviceId }) => serviceId, rows.checks, before.checks),
  };
}

/** No command runs because the registry holds it: else whoever may register services could run any on this machine. */
function runHere(check: CheckInput): CheckInput {
  const { kind } = check.definition;
  return { ...check, runner: kind === "script" || kind === "none" || kind === "ttl" ? "nobody" : "node" };
}
