// What runs until it is stopped, and how each shows that it has delivered a change.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Konsul } from "../../../src/client/package.ts";
import { call, temporaryFolder } from "../../api/agent.ts";
import { asAdmin } from "../../api/linked.ts";
import { stopAtCleanUp, tracked } from "../agent-process.ts";
import { KONSUL } from "../../executable.ts";
import type { Place, Site } from "./site.ts";

/** The key that every change writes, in both datacenters. Its value is JSON with the change's mark. */
export const KEY = "app/value";
const CONSUL_LOCK_FLAGS = "3304740253564472344";

export interface Context {
  readonly site: Site;
  readonly place: Place;
  /** Unique for each start of a row. */
  readonly id: string;
  /** How often the leader has been asked to renew a session. */
  readonly renewalsOf: (session: string) => number;
}

type Probe = () => boolean | Promise<boolean>;

export interface Running {
  readonly log: () => string;
  /** Undefined: it runs. Empty: it has succeeded. Otherwise its error, with the line before it. */
  readonly exit: () => string | undefined;
  /** Is called before a change is written. The probe says whether it has been delivered. */
  readonly expect: (mark: string) => Probe;
  /** Only for a row that ends with its delivery, and so is started again for each event. */
  readonly isWaiting?: () => boolean;
  /** It delivers by requests of its own, at intervals, and not by waiting for a change. */
  readonly isPeriodic?: true;
  /** Whether a lock's command is alive. */
  readonly isCommandRunning?: () => boolean;
}

export interface Row {
  /** As in the manual. */
  readonly command: string;
  readonly variant?: string;
  /** What needs a leader before the start. */
  readonly prepare?: (context: Context) => Promise<unknown>;
  readonly start: (context: Context) => Running;
}

export const ROWS: readonly Row[] = [
  { command: "konsul kv watch", start: eventStream },
  { command: "konsul kv mirror", start: mirror },
  { command: "konsul watch", variant: "a key", start: (context) => printing(context, `konsul watch --key ${KEY}`) },
  { command: "konsul watch", variant: "a template", start: template },
  { command: "konsul lock", start: (context) => holder(context, `konsul lock ${context.id}/.lock --`) },
  waiter("konsul lock", (id) => `${id}/.lock -- true`, "Waiting for the lock"),
  { command: "konsul cluster status", start: status },
  { command: "konsul top", start: top },
  { command: "consul watch", start: consulWatch },
  { command: "consul lock", start: (context) => holder(context, `consul lock -shell=false ${context.id}`) },
  waiter("consul lock", (id) => `-verbose ${id} true`, "Attempting lock acquisition"),
  { command: "consul monitor", start: monitor },
  { command: "kv.watch", start: clientWatch },
  { command: "withLock", start: clientLock },
  { command: "services.register", start: clientRegistration },
];

/** `more` are arguments with spaces. On a terminal, all output is both `out` and `log`. */
function spawn(
  { site, place }: Context,
  line: string,
  { more = [], cwd = temporaryFolder(), isTerminal = false } = {},
) {
  const [argv0, ...words] = line.split(" ");
  const flags = ["--timeout", "30s", ...(place.hasLogin ? [] : ["--token-file", site.file("west.token")])];
  if (argv0 === "konsul") words.splice(words.includes("--") ? words.indexOf("--") : words.length, 0, ...flags);
  const printed = { out: "", log: "" };
  const onScreen = (_, bytes: Uint8Array) => void (printed.log = printed.out += Buffer.from(bytes).toString());
  const child = tracked(
    Bun.spawn([KONSUL, ...words, ...more], {
      argv0,
      cwd,
      env: { PATH: process.env["PATH"], NO_COLOR: "1", ...place.environment },
      ...(isTerminal ? { terminal: { cols: 500, rows: 50, data: onScreen } } : { stdout: "pipe", stderr: "pipe" }),
    }),
  );
  const collect = async (name: keyof typeof printed, stream) => {
    for await (const chunk of stream ?? []) printed[name] += Buffer.from(chunk).toString();
  };
  let exit: string | undefined;
  void (async () => {
    const [code] = await Promise.all([child.exited, collect("out", child.stdout), collect("log", child.stderr)]);
    exit = code === 0 ? "" : `exit code ${code}: ${printed.log.trim().split("\n").slice(-2).join("\n")}`;
  })();
  const read = (name: string) => (existsSync(join(cwd, name)) ? readFileSync(join(cwd, name), "utf8") : "");
  return { out: () => printed.out, log: () => printed.log, exit: () => exit, read };
}

/** For a row whose every sign of life counts. */
function growing(count: () => number): Running["expect"] {
  return () => {
    const before = count();
    // The first may have been under way.
    return () => count() > before + 1;
  };
}

async function isPassing({ site, id }: Context) {
  return (await asAdmin(site.west, `GET /services/${id}?passing`)).body.instances?.length === 1;
}

function printing(context: Context, line: string): Running {
  const running = spawn(context, line);
  return { ...running, expect: (mark) => () => running.out().includes(mark) };
}

/** A stream begins at the present, at its start and after a `reset`. Only then is a change written again. */
function eventStream(context: Context): Running {
  const running = spawn(context, "konsul kv watch --prefix app/");
  let resetsSeen = -1;
  const expect = (mark: string) => async () => {
    const resets = running.log().split("reset:").length - 1;
    if (running.out().includes(mark)) resetsSeen = resets;
    else if (resets > resetsSeen) await asAdmin(context.site.west, "PUT /kv/app/again", mark);
    return running.out().includes(mark);
  };
  return { ...running, expect };
}

function template(context: Context): Running {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "in"), `{{ (key "${KEY}" | parseJSON).mark }}`);
  const running = spawn(context, `konsul watch --report-as ${context.id}`, {
    more: ["--template", "in:out:cp out installed"],
    cwd,
  });
  return { ...running, expect: (mark) => async () => running.read("installed") === mark && isPassing(context) };
}

function mirror(context: Context): Running {
  const { site, id } = context;
  const source = `--from east --from-token-file ${site.file("east.token")}`;
  const running = spawn(context, `konsul kv mirror app/ ${id}/ ${source} --service ${id}`);
  const copy = async () => (await asAdmin(site.west, `GET /kv/${id}/value?consistent=false`)).body?.value ?? "";
  return { ...running, expect: (mark) => async () => (await copy()).includes(mark) };
}

function consulWatch(context: Context): Running {
  const running = spawn(context, `consul watch -type=key -key=${KEY} cat`);
  const values = () => Array.from(running.out().matchAll(/"Value":"([^"]*)"/g), ([, value]) => atob(value)).join();
  return { ...running, expect: (mark) => () => values().includes(mark) };
}

/** A holder delivers by renewing the session that it began with. */
function renewing({ site, id, renewalsOf }: Context, hasBegun: () => boolean): Running["expect"] {
  const holderNow = async () => (await asAdmin(site.west, `GET /kv/${id}/.lock?consistent=false`)).body?.session;
  let session: string | undefined;
  return () => {
    const before = renewalsOf(session);
    return async () => {
      if (!hasBegun()) return false;
      session ??= await holderNow();
      return renewalsOf(session) > before && (await holderNow()) === session;
    };
  };
}

function holder(context: Context, line: string): Running {
  const running = spawn(context, line, { more: ["sh", "-c", "echo $$ > pid; exec sleep 3600"] });
  const pid = () => running.read("pid").trim();
  const state = () => (existsSync(`/proc/${pid()}/stat`) ? readFileSync(`/proc/${pid()}/stat`, "utf8") : ") Z");
  const isCommandRunning = () => pid() !== "" && !state().includes(") Z");
  return { ...running, isCommandRunning, isPeriodic: true, expect: renewing(context, isCommandRunning) };
}

/** The change of a waiter is that the test releases its lock. */
function waiter(command: string, wordsOf: (id: string) => string, waiting: string): Row {
  const sessions = new Map<string, string>();
  const path = (id: string, verb: string) =>
    `/v1/kv/${id}/.lock?${verb}=${sessions.get(id)}&flags=${CONSUL_LOCK_FLAGS}`;
  return {
    command,
    variant: "waiting",
    prepare: async ({ site, id }) => {
      sessions.set(id, (await site.admin("POST /sessions", { ttl: "0s", lock_delay: "0s" })).id);
      await site.admin(`PUT ${path(id, "acquire")}`);
    },
    start: (context) => {
      const running = spawn(context, `${command} ${wordsOf(context.id)}`);
      let isReleased = false;
      const probe = async () => {
        isReleased ||= (await asAdmin(context.site.west, `PUT ${path(context.id, "release")}`)).status === 200;
        return running.exit() === "";
      };
      return { ...running, isWaiting: () => (running.out() + running.log()).includes(waiting), expect: () => probe };
    },
  };
}

function status(context: Context): Running {
  const running = spawn(context, "konsul cluster status --watch --json --interval 1s");
  return { ...running, isPeriodic: true, expect: growing(() => running.out().split("\n").length) };
}

function top(context: Context): Running {
  const running = spawn(context, "konsul top", { isTerminal: true });
  return { ...running, isPeriodic: true, expect: growing(() => running.out().split("State: ").length) };
}

/** The agent logs a request that it denies. */
function monitor(context: Context): Running {
  const running = spawn(context, "consul monitor -log-level=debug");
  const expect = (mark: string) => async () => {
    await call(context.place.agent.plainUrl, `GET /kv/${mark}`, undefined, { "x-request-id": mark });
    return running.out().includes(mark);
  };
  return { ...running, expect };
}

/** A program that reads its files for each request, as the manual says. */
function program({ site, place }: Context, work: (konsul: Konsul) => Promise<unknown>) {
  const read = (name: string) => readFileSync(site.file(name), "utf8");
  const login = { method: site.login.auth_method, jwt: site.login.bearer_token };
  let log = "";
  let exit: string | undefined;
  let heartbeats = 0;
  const describe = (error) => `${error.name} (${error.code}): ${error.message}`;
  const konsul = new Konsul({
    addresses: [place.agent.url],
    timeout: "20s",
    ...(place.hasLogin ? { login } : { token: () => read("west.token") }),
    onError: (error) => void (log += `${describe(error)}\n`),
    fetch: async (url, init) => {
      const tls = { ca: read("ca.pem"), cert: read("cert.pem"), key: read("key.pem") };
      const response = await fetch(url, { ...init, tls });
      if (response.ok && url.includes("/heartbeat/")) heartbeats += 1;
      return response;
    },
  });
  stopAtCleanUp(() => void konsul.close());
  work(konsul).then(
    () => (exit = ""),
    (error) => (exit = describe(error)),
  );
  return { log: () => log, exit: () => exit, heartbeats: () => heartbeats };
}

function clientWatch(context: Context): Running {
  let value = "";
  const running = program(context, async (konsul) => {
    for await (const entry of konsul.kv.watch({ key: KEY })) value = entry?.value ?? "";
  });
  return { ...running, expect: (mark) => () => value.includes(mark) };
}

function clientLock(context: Context): Running {
  let held: AbortSignal | undefined;
  const running = program(context, async (konsul) =>
    konsul.withLock(`${context.id}/.lock`, {}, async ({ signal }) => {
      held = signal;
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
    }),
  );
  const isCommandRunning = () => held?.aborted === false;
  return { ...running, isCommandRunning, isPeriodic: true, expect: renewing(context, isCommandRunning) };
}

function clientRegistration(context: Context): Running {
  const running = program(context, async (konsul) => {
    await konsul.services.register({ name: context.id, address: "127.0.0.1", port: 80, ttl: "6s" });
    await new Promise(() => {});
  });
  const expect = (mark: string) => {
    const hasBeaten = growing(running.heartbeats)(mark);
    // While the leader is stopped, a client agent keeps the instance by itself.
    return async () => (await hasBeaten()) && isPassing(context).catch(() => true);
  };
  return { ...running, isPeriodic: true, expect };
}
