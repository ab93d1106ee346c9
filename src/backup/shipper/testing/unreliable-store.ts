import { pause, type Clock, type Prng } from "../../../base/index.ts";
import { bytesOf } from "../../store/chunks.ts";
import { MemoryStore } from "../../store/testing/memory-store.ts";
import { StoreError, type ObjectStore } from "../../store/object-store.ts";
import { inspect, type Inspector } from "../inspect.ts";
import { storeAt, type Site } from "./model-site.ts";

/** What the servers of a model test share. */
export interface World {
  readonly clock: Clock;
  readonly random: Prng;
  /** The share of requests that fail or are slow. */
  faultRate: number;
  /** Work in other threads. The test waits for it before it moves the clock, so that a seed always runs alike. */
  readonly work: Promise<unknown>[];
  /** Notes an event, so that the test can tell what it has covered. */
  readonly note: (event: string) => void;
}

/** The process that uses a store. */
export interface StoreUser {
  readonly clock: Clock;
  readonly site: Site;
  /** Its object has reached the store. */
  readonly onPut: () => void;
  /** An inspection has ended that saw the store as it was at this time. */
  readonly onInspected: (at: number) => void;
}

/** The test moves the clock by at most this much at a time. */
export const STEP_MS = 250;
/** The longest time from a request to its effect. */
export const LATE_MS_MAX = 20_000;

/** One process's way to the store: requests are delayed, fail, or take effect although they fail. */
export function unreliableStore(world: World, user: StoreUser): { store: ObjectStore; inspector: Inspector } {
  const { clock, random, note } = world;
  const { clock: own, site } = user;
  const delayMs = (): number => random.between(1, random.chance(world.faultRate) ? 8000 : 150);

  async function request<T>(
    operation: StoreError["operation"],
    effect: () => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    signal?.throwIfAborted();
    const fault = random.chance(world.faultRate) ? random.pick(["refused", "lost", "late"]) : undefined;
    const result = Promise.withResolvers<T>();
    // On the world's clock: a request that has left is not stopped by an abort, a pause or a crash.
    if (fault !== "refused")
      clock.at(clock.now() + (fault === "late" ? random.between(1000, LATE_MS_MAX) : delayMs()), () =>
        result.resolve(effect()),
      );
    if (fault === undefined || fault === "lost") await result.promise;
    await pause(own, delayMs());
    signal?.throwIfAborted();
    if (fault === undefined) return result.promise;
    note(`${fault} ${operation}`);
    throw new StoreError(operation, "timeout", `The ${operation} timed out`);
  }

  /** It reads a copy of the store, as it takes real time. */
  const inspector: Inspector = async (wanted, signal) => {
    let at = 0;
    const read = async (): ReturnType<Inspector> => {
      const disk = new MemoryStore();
      for (const [name, bytes] of site.disk.objects) disk.objects.set(name, bytes);
      at = clock.now();
      const done = inspect(storeAt({ ...site, disk }), wanted);
      world.work.push(done);
      await pause(clock, STEP_MS + 1);
      return done;
    };
    const inspection = await request("list", read, signal);
    user.onInspected(at);
    return inspection;
  };

  const change = async (event: string, effect: Promise<void>): Promise<void> => effect.then(() => note(event));
  return {
    store: {
      put: async (name, body, signal) => {
        const [bytes, store] = [await bytesOf(body, signal), storeAt(site)];
        await request("put", async () => change("put", store.put(name, bytes)).then(user.onPut), signal);
      },
      get: (name, signal) => storeAt(site).get(name, signal),
      list: async (prefix, { signal, ...options } = {}) =>
        request("list", async () => site.disk.list(prefix, options), signal),
      listDirectories: async (prefix, signal) => request("list", async () => site.disk.listDirectories(prefix), signal),
      delete: async (name, signal) => request("delete", async () => change("delete", site.disk.delete(name)), signal),
      close: async () => undefined,
    },
    inspector,
  };
}
