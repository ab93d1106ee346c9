import { parseMemberKey } from "../../../src/base/index.ts";
import type { Message } from "../../../src/raft/index.ts";
import type { Host } from "../host.ts";
import { Phantom } from "../phantom.ts";
import type { Stage } from "../stage.ts";
import type { World } from "../world.ts";

const RUN_MS = 8000;

/**
 * A server that the operator forgot to empty runs on beside the recovered cluster, under the oracle of its own epoch.
 * Its messages reach whichever pair has the addressee's ID now, and none may be answered.
 */
export function startOldEpoch(old: World, world: World, host: Host): void {
  const { scheduler, marks, trace, fail, network, options } = world;
  const deliver = ({ to, ...message }: Message): void => {
    const process = world.hosts.find(({ id }) => id === parseMemberKey(to).id)?.process;
    if (process === undefined) return;
    marks.hit("message of an old epoch");
    process.transport.receive([{ ...message, to: process.key }]);
  };
  const ignore = (): void => undefined;
  const stage: Stage = {
    hosts: [],
    options: { ...options, machine: options.machine === "tiny" ? "tiny" : "konsul", life: undefined },
    scheduler,
    marks,
    trace,
    fail,
    network,
    oracle: old.oracle,
    ledger: old.ledger,
    clusterId: old.clusterId,
    epoch: old.epoch,
    agents: undefined,
    mint: () => world.mint(),
    onSend: (_process, message) => void scheduler.after(1, () => deliver(message)),
    onStep: ignore,
    onObservation: ignore,
    onApplied: ignore,
    onStarted: ignore,
    onDied: ignore,
    onUntrusted: ignore,
  };
  const folder = { ...host.copyFolder(host.log.image), snapshots: host.snapshots.copy(scheduler) };
  const server = new Phantom(world, world.hosts[host.number] ?? host, folder, stage);
  server.start({ isDialing: false });
  scheduler.after(RUN_MS, () => server.kill());
  world.watchpoints.on(
    RUN_MS,
    (moment) => moment.kind === "sent" && moment.message.to === host.key,
    ({ key }) => fail("an old epoch does not count", `${key} answers ${host.key}`),
  );
}
