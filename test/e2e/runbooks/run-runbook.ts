import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { packClient } from "../../../scripts/pack-client.ts";
import { until } from "../../until.ts";
import { figureOf, startWriters, type WriterReport } from "../steady-writers.ts";
import type { RunningCluster } from "./ending.ts";
import { Machines } from "./machines.ts";
import { differenceOf, missingOf } from "./output.ts";
import type { Block } from "./pages.ts";
import { Screen } from "./screen.ts";

/** Ends a step that hangs. On a busy machine, five restarts in one step take minutes. */
const STEP_MS_MAX = 300_000;
const CLIENTS = 2;
/** Leaves CPU time to the steps. */
const CLIENT_PAUSE_MS = 40;
/** An agent's message once it serves, or once it waits for others. */
const LISTENS = /http="?http|Waiting for/;

/** Where a block runs: the addresses in its tag `on`, or "" for the reader's machine. */
function machinesOf({ tags }: Block): readonly string[] {
  return (tags.get("on") ?? "").split(/[,;]/);
}

/** The command, with a wait for three servers and all other agents before its call of the CLI. */
function afterForming(command: string, agentCount: number): string {
  return command.replace("konsul ", `konsul cluster wait --voters 3 --machines ${agentCount - 3} && konsul `);
}

/** The steps whose whole output a page shows. */
function shownSteps(blocks: readonly Block[]): ReadonlySet<Block> {
  const visible = blocks.filter(({ isHidden }) => isHidden !== true);
  return new Set(
    visible.filter((_, at) => visible[at + 1]?.language === "text" && !visible[at + 1].tags.has("excerpt")),
  );
}

/** The commands, with the runner's value in place of the page's, as the tag `example="15=$BEFORE"` asks. */
function withOwnValue({ place, tags, text }: Block): string {
  if (!tags.has("example")) return text;
  const [example = "", own = ""] = (tags.get("example") ?? "").split("=");
  if (!text.includes(` ${example}`)) throw new Error(`${place} does not have the example ${example}`);
  return text.replaceAll(` ${example}`, () => ` ${own}`);
}

/** One runbook from its first block to its last, in one folder. */
export class Runbook {
  readonly #addresses: readonly string[];
  readonly #machines: Machines;
  readonly #groups: number[] = [];
  readonly #shownSteps: ReadonlySet<Block>;
  readonly #screens: Screen[] = [];
  /** The last step that the reader sees, with its output. */
  #last: { readonly step: Block; readonly output: string } | undefined;
  #stopClients: (() => Promise<WriterReport>) | undefined;

  constructor(number: number, blocks: readonly Block[]) {
    const named = blocks.flatMap(({ text }) => text.match(/\b10\.0\.1\.\d+/g) ?? []);
    this.#addresses = [...new Set([...blocks.flatMap(machinesOf), ...named])];
    this.#machines = new Machines(number, this.#addresses);
    this.#shownSteps = shownSteps(blocks);
    if (blocks.some(({ text }) => text.includes("dist/release/konsul-client-"))) {
      const release = join(this.#machines.folder, "dist", "release");
      mkdirSync(release, { recursive: true });
      packClient(join(import.meta.dir, "..", "..", ".."), release);
    }
  }

  /** @throws Error that names the block */
  async run(block: Block): Promise<void> {
    const { language, tags } = block;
    if (tags.has("file")) return this.#write(block, tags.get("file") ?? "");
    if (language === "text") return this.#expectOutput(block);
    if (tags.has("needs") && Bun.which(tags.get("needs") ?? "") === null) {
      process.stderr.write(`    note: not run: ${block.place}: it needs ${tags.get("needs")}\n`);
      return;
    }
    if (tags.has("moved")) {
      const [from = "", to = ""] = (tags.get("moved") ?? "").split(",");
      await this.#finish(block, this.#machines.renumbering(from, to), from);
    }
    if (tags.has("clients")) await this.#changeClients(block, tags.get("clients") ?? "");
    if (tags.get("on")?.includes(";") === true) return this.#runInTerminals(block);
    for (const on of machinesOf(block)) {
      const command = this.#commands(withOwnValue(block), on);
      if (tags.has("background")) await this.#start(block, command, on);
      else await this.#finish(block, command, on);
    }
  }

  /** The agents that the reader's shell addresses after the last step. Undefined: none of them is running. */
  async runningCluster(): Promise<RunningCluster | undefined> {
    const isRunning = (await this.#spawn("konsul health --live --timeout 1s", "").child.exited) === 0;
    if (!isRunning) return undefined;
    const machines = this.#machines;
    return {
      urls: (machines.variable("KONSUL_HTTP_ADDR") ?? "").split(",").map((url) => new URL(url)),
      token: machines.variable("KONSUL_TOKEN"),
      ca: machines.variable("KONSUL_CA_CERT"),
      folder: machines.folder,
    };
  }

  /** Ends all processes of the steps, also those in the background. */
  end(): void {
    void this.#stopClients?.();
    for (const screen of this.#screens) screen.close();
    for (const group of this.#groups) {
      try {
        process.kill(-group, "SIGKILL");
      } catch {
        // The process group has ended by itself.
      }
    }
  }

  /** @throws Error if a client failed */
  async stopClients(place: string): Promise<void> {
    const report = await this.#stopClients?.();
    this.#stopClients = undefined;
    if (report === undefined) return;
    process.stderr.write(figureOf(report));
    if (report.strange.length === 0 && report.written.size > 0) return;
    const journals = this.#machines.journals(this.#addresses);
    throw new Error(`Clients failed before ${place}:\n${report.strange.join("\n")}${journals}`);
  }

  /**
   * From this block on, clients keep writing to these URLs, or to the client agents of these machines; `none`: the
   * clients stop.
   */
  async #changeClients({ place }: Block, targets: string): Promise<void> {
    await this.stopClients(place);
    if (targets === "none") return;
    const machines = this.#machines;
    const headers = (): Readonly<Record<string, string>> => {
      const token = machines.variable("CLIENT_TOKEN") ?? machines.variable("KONSUL_TOKEN");
      return token === undefined ? {} : { "X-Konsul-Token": token };
    };
    const urls = targets.split(",").map((one) => (one.includes("://") ? machines.text(one, "") : machines.apiOf(one)));
    this.#stopClients = startWriters(urls, CLIENTS, { headers, pauseMs: CLIENT_PAUSE_MS });
  }

  /**
   * A block whose tag `on` names the machines of each line, with `;` between the lines. Agents run in terminals of their
   * own until the block ends. A reader types slower than a cluster forms, so the other lines wait for that.
   */
  async #runInTerminals(block: Block): Promise<void> {
    const places = (block.tags.get("on") ?? "").split(";");
    const agents: Bun.Subprocess[] = [];
    for (const [at, line] of block.text.split("\n").entries()) {
      for (const on of (places[at] ?? "").split(",")) {
        const command = this.#commands(line, on);
        if (line.startsWith("konsul agent ")) agents.push(await this.#start(block, `exec ${command}`, on));
        else await this.#finish(block, agents.length === 0 ? command : afterForming(command, agents.length), on);
      }
    }
    for (const agent of agents) agent.kill("SIGKILL");
    await Promise.all(agents.map(async ({ exited }) => exited));
  }

  /** The page's text for this machine, with quicker polling loops. */
  #commands(text: string, on: string): string {
    return this.#machines.text(text, on).replaceAll("; do sleep 1; done", "; do sleep 0.2; done");
  }

  #write(block: Block, path: string): void {
    for (const on of machinesOf(block)) {
      const file = path.startsWith("/") ? this.#machines.text(path, on) : join(this.#machines.folder, path);
      if (!file.startsWith(this.#machines.folder)) throw new Error(`${block.place}: machines have no own ${path}`);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, this.#commands(block.text, on));
    }
  }

  /** With the tag `repeat`, the last step runs again until the cluster has settled and it prints this output. */
  async #expectOutput({ place, tags, text }: Block): Promise<void> {
    const shown = this.#machines.text(text, "");
    const step = this.#last?.step;
    if (step === undefined) throw new Error(`${place} follows no step`);
    const problem = (): string | undefined => {
      const output = this.#last?.output ?? "";
      const difference = tags.has("excerpt")
        ? missingOf(shown, output)
        : differenceOf(shown, output, { isInAnyOrder: tags.has("any-order") });
      return difference === undefined ? undefined : `${place} ${difference}. The step printed:\n${output}`;
    };
    if (problem() === undefined) return;
    if (!tags.has("repeat")) throw new Error(problem());
    const again = async (): Promise<string | undefined> => {
      await this.run(step);
      return problem();
    };
    await until(`the step prints what ${place} shows`, again, { is: (found) => found === undefined });
  }

  async #finish(step: Block, command: string, on: string): Promise<void> {
    const { place, tags, isHidden } = step;
    const screen = this.#shownSteps.has(step) ? new Screen() : undefined;
    if (screen !== undefined) this.#screens.push(screen);
    // With job control, the CLI takes a command as typed by a person.
    const script = tags.has("typed") ? `set -m\n${command}` : command;
    const { child, output: readFiles } = this.#spawn(script, on, await screen?.open());
    const isTooLong = await Promise.race([child.exited.then(() => false), Bun.sleep(STEP_MS_MAX).then(() => true)]);
    const output = (await screen?.read()) ?? readFiles();
    if (isHidden !== true) this.#last = { step, output };
    const wanted = Number(tags.get("exit") ?? 0);
    if (!isTooLong && child.exitCode === wanted) return;
    const why = isTooLong
      ? `takes longer than ${STEP_MS_MAX / 1000} s`
      : `ended with ${child.exitCode} instead of ${wanted}`;
    throw new Error(`${place} ${why}:\n${command}\n${output}${this.#machines.journals(this.#addresses)}`);
  }

  /** Starts an agent as in a terminal of its own, and goes on once it listens. */
  async #start({ place }: Block, command: string, on: string): Promise<Bun.Subprocess> {
    const { child, output } = this.#spawn(command, on);
    const isOver = (text: string): boolean => LISTENS.test(text) || child.exitCode !== null;
    const text = await until(`the agent of ${place} listens`, output, { is: isOver, withinMs: STEP_MS_MAX });
    if (!LISTENS.test(text)) throw new Error(`${place} does not listen:\n${command}\n${text}`);
    return child;
  }

  /** @param terminal the file descriptor that gets the output, instead of files */
  #spawn(
    command: string,
    on: string,
    terminal?: number,
  ): { readonly child: Bun.Subprocess; readonly output: () => string } {
    const file = join(this.#machines.folder, `output-${this.#groups.length}`);
    const variables = this.#machines.variablesFile(on);
    // The next step on this machine gets the variables and functions of this one, as in one terminal.
    const exported = this.#machines.environmentFile(on);
    // Clients read the second file at any time, so it is replaced at once.
    const keep = `declare -px | grep -vE '^declare -x (KONSUL_HOST|PATH)=' > ${variables}; declare -f >> ${variables}; env -0 > ${exported}.$$; mv ${exported}.$$ ${exported}`;
    const script = `set -euo pipefail\n. ${variables}\ntrap "${keep.replaceAll('"', '\\"')}" EXIT\n${command}\n`;
    const child = Bun.spawn(["bash", "-c", script], {
      cwd: this.#machines.folder,
      // A dumb terminal gets no colours and no progress lines.
      env: { ...this.#machines.environment(on), TERM: "dumb" },
      stdin: "ignore",
      stdout: terminal ?? Bun.file(file),
      stderr: terminal ?? Bun.file(`${file}-problems`),
      // A process group of its own, so that its background processes can be ended, too.
      detached: true,
    });
    this.#groups.push(child.pid);
    const read = (path: string): string => {
      try {
        return readFileSync(path, "utf8");
      } catch {
        return "";
      }
    };
    return { child, output: () => read(file) + read(`${file}-problems`) };
  }
}
