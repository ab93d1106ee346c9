// Copies the hashes of etcd's passwords. A new password replaces a user's token, so a user follows etcd only while it has
// the token that a run gave it. Any other has a password that was set in Konsul, which stays.
import { storedEtcdName } from "../../app/index.ts";
import { messageOf } from "../../base/index.ts";
import { toFields } from "../agent-api/json-record.ts";
import { CommandFailed } from "../errors.ts";
import type { Identity } from "./copy-record.ts";
import { parsed, type EtcdConnection } from "./etcd-connection.ts";
import { passwordHashesIn } from "./etcd-snapshot.ts";
import type { EtcdApiTarget } from "./etcd-target.ts";
import { addDifference, attempt, listed, orRejection, type Run } from "./run.ts";

export interface PasswordSides {
  readonly from: EtcdConnection;
  readonly to: EtcdApiTarget;
  readonly source: { readonly name: string };
}

/** What the last snapshot had for a user. */
const SEEN = { withoutPassword: 1, withPassword: 2 } as const;
/** The status of gRPC with which release 2.0 rejects every hash. */
const INVALID_ARGUMENT = 3;
const ANY_HASH = btoa(`$2a$04$${".".repeat(53)}`);

/** The record's entries for a user. The first has the name that earlier releases gave it. */
const tokenOf = (user: string): Identity => ["no password", user];
const unfinished = (user: string): Identity => ["unfinished password", user];
const seenIn = (source: string, user: string): Identity => ["password", source, user];

/** Notes that a run has given the user its present token. */
export async function noteToken(run: Run, user: string): Promise<void> {
  run.record.note(tokenOf(user), await createIndexOf(run, user));
}

/** Makes the next snapshot due, for a user that is new on either side. */
export function forgetPassword({ record }: Run, source: string, user: string): void {
  record.forget(seenIn(source, user));
}

/** `users`: those that both sides have. Returns how many passwords were copied. @throws Unreachable, CommandFailed */
export async function copyPasswords(run: Run, sides: PasswordSides, users: readonly string[]): Promise<number> {
  const { record } = run;
  const { from, to, source } = sides;
  const following: string[] = [];
  for (const user of users) if (await followsEtcd(run, user)) following.push(user);
  // etcd 3.4 has no such call, so a changed password goes unnoticed.
  const revision = Number(toFields(await orRejection(from.call("auth/status", {})))["authRevision"] ?? 0);
  const isChanged = record.overwrites || revision !== (record.indexOf(["passwords", source.name]) ?? 0);
  const due = following.filter((user) => isChanged || !record.has(seenIn(source.name, user)));
  if (due.length > 0 && !(await takesHashes(to))) {
    const remedy = "unless {it logs|they log} in by certificate, run etcdctl user passwd";
    const sentence = `user{|s} {has|have} no password, because only servers of release 2.1 can copy one (${remedy})`;
    addDifference(run, due, sentence, Infinity);
    return 0;
  }
  // A user stays due until its hash is written.
  for (const user of due) forgetPassword(run, source.name, user);
  record.note(["passwords", source.name], revision);
  const copied = due.length === 0 ? [] : await copyHashes(run, sides, due);
  await nameManagers(run, to, copied);
  const certified = following.filter((user) => record.indexOf(seenIn(source.name, user)) === SEEN.withoutPassword);
  const advice = "a login by certificate needs etcd.client_auth and etcd.ca_file";
  addDifference(run, certified, `user{|s} {has|have} no password in etcd either (${advice})`);
  return copied.length;
}

async function followsEtcd(run: Run, user: string): Promise<boolean> {
  const copiedAt = run.record.indexOf(tokenOf(user));
  return copiedAt !== undefined && (run.record.has(unfinished(user)) || copiedAt === (await createIndexOf(run, user)));
}

/** Asks for a user that cannot exist, before a snapshot is downloaded in vain. */
async function takesHashes(to: EtcdApiTarget): Promise<boolean> {
  const outcome = await orRejection(to.call("auth/user/changepw", { name: "", hashedPassword: ANY_HASH }));
  return !(outcome instanceof CommandFailed) || parsed(outcome.response?.body ?? "")?.["code"] !== INVALID_ARGUMENT;
}

/** Returns the users that got a new password. */
async function copyHashes(run: Run, sides: PasswordSides, users: readonly string[]): Promise<readonly string[]> {
  const { record } = run;
  run.progress = "Reading the passwords from a snapshot";
  const hashes = await passwordHashesIn(sides.from.snapshot()).catch(messageOf);
  if (typeof hashes === "string") {
    const sentence = `password{|s} {was|were} not copied, because etcd's snapshot could not be read (${hashes})`;
    run.failures.push(listed(users, sentence));
    return [];
  }
  // Otherwise the run after a killed one would take the copies for passwords that were set in Konsul.
  const unattempted = new Set(users.filter((user) => !record.has(unfinished(user))));
  for (const user of users) record.note(unfinished(user), 1);
  await record.save("running");
  const copied: string[] = [];
  try {
    for (const user of users) {
      // The download may have taken minutes.
      const isFollowing = !unattempted.has(user) || record.indexOf(tokenOf(user)) === (await createIndexOf(run, user));
      const hash = hashes.get(user);
      if (!isFollowing || hash === undefined) continue;
      unattempted.delete(user);
      await attempt(run, `The password of the user ${JSON.stringify(user)}`, async () => {
        if ((await writeHash(run, sides, user, hash)) && hash !== "") copied.push(user);
      });
      record.forget(unfinished(user));
    }
  } finally {
    for (const user of unattempted) record.forget(unfinished(user));
  }
  await record.save("running");
  return copied;
}

/** Whether the user had another password. An empty hash removes it. */
async function writeHash(run: Run, { to, source }: PasswordSides, user: string, hash: string): Promise<boolean> {
  const before = run.record.indexOf(tokenOf(user));
  await to.call("auth/user/changepw", { name: user, hashedPassword: hash });
  await noteToken(run, user);
  run.record.note(seenIn(source.name, user), hash === "" ? SEEN.withoutPassword : SEEN.withPassword);
  return run.record.indexOf(tokenOf(user)) !== before;
}

async function nameManagers(run: Run, to: EtcdApiTarget, users: readonly string[]): Promise<void> {
  const managers: string[] = [];
  for (const name of users) {
    const { roles } = await to.call("auth/user/get", { name });
    if (Array.isArray(roles) && roles.includes("root")) managers.push(name);
  }
  const sentence =
    "user{|s} {has|have} the role root, so {its password|their passwords} now give{s|} a management token";
  addDifference(run, managers, sentence, Infinity);
}

async function createIndexOf({ to }: Run, user: string): Promise<number> {
  return (await to.json<{ readonly CreateIndex: number }>(`acl/token/${storedEtcdName(user)}`)).CreateIndex;
}
