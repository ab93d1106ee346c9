import { until } from "../../until.ts";
import type { Fleet, Host } from "./fleet.ts";
import { resolverOf } from "../../resolver.ts";

const PAUSE_MS = 400;
const ROUNDS = 3;

type Kind = "services" | "DNS" | "writes";

interface Seen {
  /** What failed at that time. */
  readonly title: string;
  readonly kind: Kind;
  readonly machine: string;
  /** What the machine answered, in a word or two. */
  readonly answer: string;
  readonly ms: number;
}

/** Asks all machines the whole time, and remembers what each of them answers. */
export class Witness {
  readonly #fleet: Fleet;
  /** Of the keys that are written. */
  readonly #prefix: string;
  #title: string;
  readonly #seen: Seen[] = [];
  readonly #loops: readonly Promise<void>[];
  readonly #written = new Map<string, string>();
  readonly #rounds = new Map<string, number>();
  readonly #lives: Promise<ReadonlyMap<string, number>>;
  #isOver = false;

  /** Those who die in the middle of it are no witnesses. */
  constructor(
    fleet: Fleet,
    title: string,
    { machines = fleet.machines, isWriting = true }: { machines?: readonly Host[]; isWriting?: boolean } = {},
  ) {
    [this.#fleet, this.#title, this.#prefix] = [fleet, title, title.replaceAll(/\W+/g, "-")];
    this.#lives = fleet.lives();
    this.#loops = machines.flatMap((machine) => [
      this.#repeat("services", machine, async () => this.#services(machine)),
      this.#repeat("DNS", machine, async () => resolve(machine)),
      ...(isWriting ? [this.#repeat("writes", machine, async (round) => this.#write(machine, round))] : []),
    ]);
  }

  /** Waits until every machine has answered each kind of question some more times. */
  async more(): Promise<void> {
    const wanted = new Map([...this.#rounds].map(([key, count]) => [key, count + ROUNDS]));
    await until(
      "every client has made more requests",
      () => ![...wanted].some(([key, count]) => (this.#rounds.get(key) ?? 0) < count),
    );
  }

  /** From now on something else fails. */
  turnTo(title: string): void {
    this.#title = title;
  }

  /** Waits until every machine has answered so since the last turn. */
  async untilAll(kind: Kind, answer: string): Promise<void> {
    const wanted = [...this.#rounds.keys()].filter((key) => key.startsWith(kind)).length;
    const isSo = (one: Seen): boolean =>
      one.title === this.#title && one.kind === kind && one.answer.startsWith(answer);
    await until(
      "all client agents have responded",
      () => new Set(this.#seen.filter(isSo).map(({ machine }) => machine)).size,
      { is: (count) => count >= wanted },
    );
  }

  /** All different answers since the beginning. */
  answers(kind: Kind): readonly string[] {
    return [...new Set(this.#seen.filter((one) => one.kind === kind).map(({ answer }) => answer))];
  }

  /** Prints what was answered. Returns all that must never happen. */
  async end({ died = [] }: { readonly died?: readonly Host[] } = {}): Promise<readonly string[]> {
    this.#isOver = true;
    await Promise.all(this.#loops);
    for (const [title, seen] of Map.groupBy(this.#seen, (one) => one.title))
      for (const [kind, own] of Map.groupBy(seen, (one) => one.kind)) say(`${title}: ${kind}`, own);
    const bad = this.#seen.filter(({ kind, answer }) => kind !== "writes" && /^(?:empty|status)/.test(answer));
    return [
      ...bad.map(({ kind, machine, answer }) => `${machine} answered a question for ${kind}: ${answer}`),
      ...(await this.#wrongWrites()),
      ...(await this.#wrongDeaths(new Set(died.map(({ name }) => name)))),
    ];
  }

  async #repeat(kind: Kind, machine: Host, ask: (round: number) => Promise<string>): Promise<void> {
    const key = `${kind} ${machine.name}`;
    this.#rounds.set(key, 0);
    for (let round = 0; !this.#isOver; round += 1) {
      const [title, begun] = [this.#title, performance.now()];
      const answer = await ask(round);
      this.#seen.push({ title, kind, machine: machine.name, answer, ms: performance.now() - begun });
      this.#rounds.set(key, round + 1);
      await Bun.sleep(PAUSE_MS);
    }
  }

  async #services(machine: Host): Promise<string> {
    const answer = await machine.ask("GET /v1/health/service/web?passing");
    if (answer === undefined) return "no answer";
    if (answer.status !== 200) return `status ${answer.status}: ${answer.text.slice(0, 100)}`;
    return answer.json.length === 0 ? "empty" : `${answer.json.length} instances`;
  }

  /** Each key is written by one request. */
  async #write(machine: Host, round: number): Promise<string> {
    const key = `${this.#prefix}/${machine.name}/${round}`;
    const answer = await machine.ask(`PUT /kv/${key}`, "1");
    const reason = answer?.status === 200 ? "" : ` ${answer?.json.message}`;
    const said = answer === undefined ? "no answer" : `${answer.status}${reason}`;
    this.#written.set(key, said);
    return said;
  }

  async #wrongWrites(): Promise<readonly string[]> {
    if (this.#written.size === 0) return [];
    const rows: { Key: string; CreateIndex: number; ModifyIndex: number }[] = await this.#fleet.know(
      `/v1/kv/${this.#prefix}/?recurse`,
    );
    const found = new Map(rows.map((row) => [row.Key, row]));
    return [...this.#written].flatMap(([key, said]) => {
      const row = found.get(key);
      if (row !== undefined && row.CreateIndex !== row.ModifyIndex) return [`${key} was written twice (${said})`];
      if (said === "200" && row === undefined) return [`${key} was acknowledged and is lost`];
      if (said.startsWith("503") && row !== undefined) return [`${key} was refused and is there`];
      return /^(?:200|503|504|no answer)/.test(said) ? [] : [`${key} was answered with ${said}`];
    });
  }

  async #wrongDeaths(died: ReadonlySet<string>): Promise<readonly string[]> {
    const [before, after] = [await this.#lives, await this.#fleet.lives()];
    return [...before].flatMap(([name, index]) =>
      died.has(name) || after.get(name) === index ? [] : [`${name} was critical for a time, and lived`],
    );
  }
}

/** One line for a kind of question: each answer, how often it came, and from which machines if not from all. */
function say(title: string, seen: readonly Seen[]): void {
  const all = new Set(seen.map(({ machine }) => machine)).size;
  const answers = [...Map.groupBy(seen, ({ answer }) => answer)].map(([answer, own]) => {
    const machines = new Set(own.map(({ machine }) => machine));
    const whose =
      machines.size === all ? `all ${all}` : machines.size > 5 ? `${machines.size}` : [...machines].join(" ");
    const slowestMs = Math.max(...own.map(({ ms }) => ms));
    return `${answer} ×${own.length} (${whose}; ${(slowestMs / 1000).toFixed(2)} s at most)`;
  });
  process.stderr.write(`    figure: ${title}: ${answers.join(", ")}\n`);
}

async function resolve({ address }: Host): Promise<string> {
  const resolver = resolverOf(`${address}:8600`, 2000);
  try {
    const found = await resolver.resolve4("web.service.consul");
    return found.length === 0 ? "empty" : "addresses";
  } catch (cause) {
    const { code } = cause as { code?: string };
    // A datagram may get lost.
    return code === "ETIMEOUT" ? "no answer" : `status ${code}`;
  }
}
