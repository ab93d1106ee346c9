import { RequestReceiver } from "../../../src/agent/server/client-agents/request-receiver.ts";
import type { Session } from "../../../src/agent/server/client-agents/session.ts";
import type { Process } from "../process.ts";
import { MACHINE_TTL_MS } from "./ledger.ts";
import { Tenant } from "./tenant.ts";

const POLL_MS = 100;
const STAY_MS_MAX = 10_000;
/** One process is the machine, whatever server it is connected with. */
const BOOT = "0".repeat(16);

/** A machine that is no server: it is connected with one, goes on with the next one, and now and then falls silent. */
export class Machine extends Tenant {
  readonly #name = this.world.mint();

  protected async round(): Promise<void> {
    const { random, world } = this;
    const { process } = random.pick(world.hosts);
    if (process?.full === undefined || !process.isAlive) return this.wait(POLL_MS);
    const leave = connectMachine(process, this.#name);
    const until = this.now + random.float() * STAY_MS_MAX;
    while (this.now < until && process.isAlive && !this.isStopped) await this.wait(POLL_MS);
    leave();
    if (random.chance(0.2)) await this.wait(random.float() * 3 * MACHINE_TTL_MS);
  }
}

/** Has this server speak for a machine. Returns a function that ends the connection. */
export function connectMachine(process: Process, name: string): () => void {
  const { clock } = process.host;
  const ignore = (): undefined => undefined;
  let leftAt: number | undefined;
  const session: Session = {
    name,
    id: name,
    boot: BOOT,
    // Its clients ask for nothing.
    requests: new RequestReceiver({
      clock: { defer: ignore },
      send: () => false,
      fetch: () => new Response(),
      stateIndex: () => 0,
      registryIndex: () => 0,
    }),
    send: ignore,
    fetch: undefined,
    hello: { kind: "hello", protocol: 1, version: "1", address: "a", meta: [], lineage: "", index: 0 },
    isLive: false,
    pointIndex: undefined,
    secrets: new Set(),
    catchUps: 0,
    get heardAt() {
      return leftAt ?? clock.now();
    },
    awayMs: 0,
    problems: [],
    refusal: undefined,
  };
  process.enter(() => process.full?.machines?.sessions.add(session));
  return () =>
    process.enter(() => {
      leftAt = clock.now();
      session.hello = undefined;
      process.full?.machines?.sessions.delete(session);
    });
}
