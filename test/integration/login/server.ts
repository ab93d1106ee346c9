// The login code on a real state machine, without Raft and HTTP, and with a clock that a test can advance.
import { grantsOfToken, hasPermission } from "../../../src/acl/index.ts";
import { ApiError, Caller, hashSecret, loadLogin } from "../../../src/app/index.ts";
import { createKonsulFsm, encodeCommand } from "../../../src/fsm/index.ts";
import { roleSet } from "../../../src/fsm/testing/acl-commands.ts";
import { createLogger, Metrics } from "../../../src/telemetry/index.ts";

const logins = await loadLogin();

/** Time stands still, unless a test advances it. A wait of up to a second, as between two fetches, passes at once. */
function createClock() {
  const start = Date.now();
  const timers = new Set<{ at: number; task: () => void }>();
  let now = 0;
  const advance = (ms: number) => {
    now += ms;
    for (const timer of timers) if (timer.at <= now && timers.delete(timer)) timer.task();
  };
  const at = (time: number, task: () => void) => {
    const timer = { at: time, task };
    timers.add(timer);
    if (time - now <= 1000) setImmediate(() => advance(Math.max(0, time - now)));
    return { cancel: () => timers.delete(timer) };
  };
  return { now: () => now, wall: () => start + now, at, defer: setImmediate, advance };
}

export function createServer() {
  const fsm = createKonsulFsm();
  const clock = createClock();
  const lines: string[] = [];
  const apply = (command) => {
    const index = fsm.appliedIndex + 1;
    return {
      kind: "done",
      index,
      result: fsm.apply({ kind: "command", index, time: 0, data: encodeCommand(command) }),
    };
  };
  const replica = {
    fsm,
    isSettledLeader: () => true,
    isOlderThan: () => false,
    pendingRestore: () => undefined,
    /** A test replaces it to lose or precede a write. */
    write: async (command): Promise<unknown> => apply(command),
  };
  const logger = createLogger({
    level: "info",
    format: "json",
    now: clock.wall,
    write: (line) => void lines.push(line),
  });
  const context = { replica, clock, logger, metrics: new Metrics(), access: { isEnabled: true }, datacenter: "dc1" };
  let requestCount = 0;
  const call = ({ address = "127.0.0.1", secret = undefined } = {}) => ({
    request: new Request("http://localhost/"),
    origin: { kind: "client" },
    requestId: `request-${(requestCount += 1)}`,
    caller: new Caller(context, secret),
    listener: { requestIP: () => ({ address }) },
  });
  const server = {
    context,
    clock,
    apply,
    call,
    acl: fsm.acl,
    log: () => lines.map((line) => JSON.parse(line)),
    putRole: (name: string, more = {}) => apply(roleSet(name, more)),
    /** Methods are named "m", unless `more` has a name. */
    putMethod: async (config, more = {}) =>
      logins.putAuthMethod(context, call(), { name: "m", type: "jwt", config, casing: "consul", ...more }),
    deleteMethod: async (name = "m") => logins.deleteAuthMethod(context, call(), name),
    putRule: async (rule = {}) => {
      const usual = { method: "m", bindType: "service", bindName: "web", casing: "consul" };
      return logins.putBindingRule(context, call(), { ...usual, ...rule });
    },
    deleteRule: async (id: string) => logins.deleteBindingRule(context, call(), id),
    /** A method for the audience "konsul", and a rule that admits everybody. */
    admitAll: async (config, more = {}) => {
      await server.putMethod({ BoundAudiences: ["konsul"], ...config }, more);
      await server.putRule();
    },
    login: async (bearerToken: string, { address = undefined, ...more } = {}) =>
      logins.login(context, call({ address }), { method: "m", bearerToken, ...more }),
    logout: async (secret?: string) => logins.logout(context, call({ secret })),
    dryRun: async (input) => logins.dryRun(context, call(), { method: "m", ...input }),
    grantsOf: ({ accessor }) => grantsOfToken(fsm.acl, accessor),
    mayWrite: ({ secret }, key: string) => {
      const need = { resource: "kv", capability: "write", scope: { exact: key } } as const;
      return hasPermission(fsm.acl, fsm.acl.identify(hashSecret(secret)), { need, isAllowedByDefault: false });
    },
  };
  return server;
}

/** "ok", or the error's code and message. */
export async function outcomeOf(work: Promise<unknown>) {
  return work.then(
    () => "ok",
    (cause: unknown) => {
      if (!(cause instanceof ApiError)) throw cause;
      return `${cause.code}: ${cause.message}`;
    },
  );
}
