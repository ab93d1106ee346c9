import { decodeCheck, hasQuorum } from "../../src/raft/index.ts";
import type { Disk } from "../../src/raft/testing/fixtures.ts";
import { Violation, type History } from "./history.ts";
import { copyOf, type Directory, type Server } from "./server.ts";
import type { World } from "./world.ts";

/**
 * Replaces the directory by an older copy of it. The manual says that Konsul cannot notice a copy that forms a quorum
 * with servers which have no record of its later state, so those are skipped. Returns why; undefined: it was done.
 */
export function rollBack(world: World, server: Server, choice: number): string | undefined {
  const { directory } = server;
  const older = directory?.copies.filter(({ disk }) => disk.seq < directory.disk.seq) ?? [];
  if (older.length === 0) return "there is no older copy";
  const rolledBack = older
    .map(({ disk }) => ({ ...directory!, disk: copyOf(disk), copies: [], proof: proofAgainst(server, disk) }))
    .filter((copy) => copy.proof !== undefined && areAllRecognised(world, server, copy));
  if (rolledBack.length === 0) return "cannot be noticed: a quorum has no record of the later state";
  world.crash(server);
  server.directory = rolledBack[Math.floor(choice / 2) % rolledBack.length];
  // Otherwise a later round starts it, perhaps among other servers.
  if (choice % 2 === 0) world.start(server);
  return undefined;
}

/** The manual says that a copy which has written past the recorded number cannot be noticed after a restart. */
export function wouldPassAsIntact({ directory }: Server): boolean {
  return directory?.proof !== undefined && directory.disk.seq >= directory.proof.seq;
}

/**
 * Resumes a follower from a VM snapshot with memory: an earlier process, on an older disk. Only a leader that knows of
 * its later state can notice that, so the follower meets such a leader first.
 */
export function resume(world: World, server: Server, choice: number): string | undefined {
  const { directory } = server;
  const leader = world.leader();
  if (directory === undefined || !directory.copies.some(({ disk }) => disk.seq < directory.disk.seq))
    return "there is no older copy";
  const unnoticed = "cannot be noticed: it meets no leader that has a record of the later state";
  if (leader === undefined || leader === server || leader.directory!.history !== directory.history) return unnoticed;
  const { core } = leader.process!;
  const seq = core.memberSeqs().find(({ key }) => key === server.key)?.seq ?? 0;
  const known = directory.copies.filter(({ disk }) => disk.seq < seq && disk.hard.term <= core.term);
  if (known.length === 0 || !core.status().membership.members.has(server.key)) return unnoticed;
  const { disk, ...process } = known[choice % known.length]!;
  const { cut } = world;
  const pair = [server, leader].map(({ id }) => id);
  world.crash(server);
  world.setCut(pair.flatMap((id) => world.servers.flatMap((other) => (pair.includes(other.id) ? [] : id + other.id))));
  server.directory = { ...directory, disk: copyOf(disk), copies: [], proof: { index: Infinity, seq } };
  leader.process!.isDeaf = false;
  world.start(server, process);
  world.settle();
  if (
    server.directory !== undefined &&
    core.leadingTerm !== undefined &&
    core.status().membership.members.has(server.key)
  )
    throw new Violation("the leader recognises a resumed follower", `${process.boot} goes on`);
  world.wipe(server);
  world.setCut(cut);
  return undefined;
}

/** The first committed `check` entry that records a later state than this one. */
function proofAgainst({ key, directory }: Server, disk: Disk): Directory["proof"] {
  for (const { kind, index, data } of directory!.history.committed) {
    const told = kind === "check" ? decodeCheck(data).find((one) => one.key === key) : undefined;
    if (told !== undefined && told.seq > disk.seq) return { index, seq: told.seq };
  }
  return undefined;
}

/** The new copy may lack the proof against an earlier one, so all are judged again. */
function areAllRecognised(world: World, server: Server, copy: Directory): boolean {
  const { history } = copy;
  const members = world.servers
    .map((other) => ({ key: other.key, directory: other === server ? copy : other.directory }))
    .filter(({ directory }) => directory?.history === history);
  return members.every((member) => {
    const { proof } = member.directory!;
    if (proof === undefined) return true;
    const unaware = members.filter(({ directory }) => !holds(history, directory!.disk, proof.index));
    const from = Math.min(...unaware.map(({ directory }) => committedTo(history, directory!.disk)));
    // A server without the proof has one of these memberships, now or later. One with the proof does not vote for it.
    const first = history.committed.findLast(({ kind, index }) => kind === "membership" && index <= from)?.index ?? 0;
    return history.memberships.every(
      ({ index, membership }) =>
        index < first || !hasQuorum(membership, (key) => unaware.some((one) => one.key === key)),
    );
  });
}

function holds(history: History, disk: Disk, index: number): boolean {
  return committedTo(history, disk) >= index;
}

/** The last committed entry on this disk. */
function committedTo(history: History, { entries, base }: Disk): number {
  return entries.findLast(({ index, chain }) => history.at(index)?.chain === chain)?.index ?? base.index;
}
