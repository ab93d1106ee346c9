// Copies etcd's roles and users through the same calls in Konsul. Setting a password replaces a user's token, so the
// record holds a fingerprint of each copy's grants instead of an index.
import { toFields } from "../agent-api/json-record.ts";
import type { ConsulClient } from "../consul-api/client.ts";
import { CommandFailed } from "../errors.ts";
import type { Identity } from "./copy-record.ts";
import type { EtcdConnection, Json } from "./etcd-connection.ts";
import { ZERO } from "./etcd-keys.ts";
import { forgetPassword, noteToken } from "./etcd-passwords.ts";
import { EtcdApiTarget, NO_PORT } from "./etcd-target.ts";
import type { Source } from "./outdated-copies.ts";
import { addDifference, attempt, orRejection, type Run } from "./run.ts";
import { Skipped } from "./skipped.ts";

/** How many were written. A user is a token. */
export interface CopiedUsers {
  readonly roles: number;
  readonly tokens: number;
}

type Side = Pick<EtcdApiTarget, "call">;

interface Sides {
  readonly from: Side;
  readonly to: Side;
  readonly source: Source;
}

/** The grants of a user or role, by their description. Each has the fields of the calls that grant and revoke it. */
type Grants = ReadonlyMap<string, Json>;

interface Kind {
  readonly noun: "user" | "role";
  readonly grantsOf: (side: Side, name: string) => Promise<Grants>;
}

const ROLES: Kind = {
  noun: "role",
  grantsOf: async (side, role) => {
    const permissions = listOf((await side.call("auth/role/get", { role }))["perm"]).map(toFields);
    return new Map(
      permissions.map(({ permType = "READ", key = ZERO, range_end = "" }) => [
        range_end === "" ? `The key ${quoted(key)}` : `The range from ${quoted(key)} to ${quoted(range_end)}`,
        { name: role, role, key, range_end, perm: { permType, key, range_end } },
      ]),
    );
  },
};

const USERS: Kind = {
  noun: "user",
  grantsOf: async (side, name) => {
    const roles = listOf((await side.call("auth/user/get", { name }))["roles"]);
    return new Map(roles.map((role) => [`The role ${JSON.stringify(role)}`, { name, user: name, role }]));
  },
};

/** In place of a fingerprint: a run has begun to write the copy. */
const UNFINISHED = 0;

/** Why the users and roles of an etcd with authentication cannot be copied. @throws Unreachable */
export async function refusalOfUsers(etcd: EtcdConnection, to: ConsulClient): Promise<string | undefined> {
  const theirs = await etcd.list("auth/user/list", "users");
  if (typeof theirs === "string")
    return `etcd's users cannot be listed (${theirs}): give a user with the role root in --from-user`;
  const api = await EtcdApiTarget.open(to);
  if (api === undefined) return `etcd has users: ${NO_PORT}`;
  const own = await orRejection(api.call("auth/user/list", {}));
  if (!(own instanceof CommandFailed)) return undefined;
  return `etcd's users and roles need a token with acl:admin, and servers of release 2.0 or later (${own.message})`;
}

/** Without passwords. `shared`: the users that both sides have now. @throws Unreachable, CommandFailed */
export async function copyUsers(
  run: Run,
  sides: Sides,
): Promise<{ readonly counts: CopiedUsers; readonly shared: readonly string[] }> {
  const roles = new KindCopy(run, ROLES, sides);
  await roles.plan(() => true);
  await roles.write();
  const users = new KindCopy(run, USERS, sides);
  await users.plan((user, { role }) => {
    if (roles.foreign.has(String(role)))
      run.failures.push(
        `The user ${JSON.stringify(user)} did not get the role ${JSON.stringify(role)}, which has other permissions in Konsul (--overwrite replaces them)`,
      );
    return !roles.foreign.has(String(role)) && !roles.missing.has(String(role));
  });
  await users.write();
  // The run may be killed while it copies the keys. The next one must still know which copies are complete.
  if (roles.hasWork || users.hasWork) await run.record.save("running");
  const shared = [...(await namesOf(sides.from, USERS)).intersection(await namesOf(sides.to, USERS))];
  return { counts: { roles: roles.writtenCount, tokens: users.writtenCount }, shared };
}

/** The copy of all roles, or of all users. */
class KindCopy {
  /** Those that Konsul has with other grants, and that no run created. */
  readonly foreign = new Set<string>();
  /** Those that were deleted in Konsul. */
  readonly missing = new Set<string>();
  /** Copies of those that were deleted in this etcd. They lose their grants, and keep their name. */
  readonly vanished = new Set<string>();
  writtenCount = 0;
  readonly #planned: { readonly name: string; readonly theirs: Grants; readonly own: Grants | undefined }[] = [];
  readonly #run: Run;
  readonly #kind: Kind;
  readonly #from: Side;
  readonly #to: Side;
  readonly #source: Source;

  constructor(run: Run, kind: Kind, { from, to, source }: Sides) {
    this.#run = run;
    this.#kind = kind;
    this.#from = from;
    this.#to = to;
    this.#source = source;
  }

  get hasWork(): boolean {
    return this.#planned.length > 0;
  }

  async plan(isWanted: (name: string, grant: Json) => boolean): Promise<void> {
    const [{ record }, kind] = [this.#run, this.#kind];
    const skipped = new Skipped(this.#run, `${kind.noun}{|s}`);
    const [names, present] = [await namesOf(this.#from, kind), await namesOf(this.#to, kind)];
    this.#findVanished(present.difference(names));
    for (const name of names.union(this.vanished)) {
      const identity = [`etcd ${kind.noun}`, name] as const;
      const granted = names.has(name) ? await kind.grantsOf(this.#from, name) : [];
      const theirs = new Map([...granted].filter(([, one]) => isWanted(name, one)));
      const own = present.has(name) ? await kind.grantsOf(this.#to, name) : undefined;
      const copied = record.sourceOf(identity);
      if (own !== undefined && fingerprintOf(own) === fingerprintOf(theirs)) {
        if (copied !== undefined || kind === ROLES) record.noteSource(identity, fingerprintOf(own));
      } else if (own !== undefined && copied === undefined && (kind === USERS || !record.overwrites))
        this.foreign.add(name);
      else if (record.overwrites || copied === UNFINISHED || copied === (own && fingerprintOf(own))) {
        record.noteSource(identity, UNFINISHED);
        this.#planned.push({ name, theirs, own });
      } else {
        skipped.add(own === undefined ? "deleted" : "changed", name);
        if (own === undefined) this.missing.add(name);
      }
      if (record.sourceOf(identity) !== undefined) record.note(this.#originOf(name), 1);
    }
    skipped.report();
    addDifference(
      this.#run,
      [...this.foreign],
      `${kind.noun}{|s} already exist{s|} in Konsul with other grants, and stay{s|}`,
    );
  }

  /** A deletion is followed as that of a key: only for a copy from this etcd, and not if that may have lost data. */
  #findVanished(absent: ReadonlySet<string>): void {
    const { record } = this.#run;
    const { noun } = this.#kind;
    const copies = [...absent].filter((name) => record.sourceOf([`etcd ${noun}`, name]) !== undefined);
    for (const name of this.#source.mayHaveLostKeys ? [] : copies)
      if (record.has(this.#originOf(name))) this.vanished.add(name);
    const others = copies.filter((name) => !this.vanished.has(name));
    addDifference(
      this.#run,
      others,
      `copied ${noun}{|s} no longer exist{s|} in etcd, but stay{s|} in Konsul`,
      Infinity,
    );
  }

  #originOf(name: string): Identity {
    return [this.#kind.noun, this.#source.name, name];
  }

  async write(): Promise<void> {
    const [run, to, { noun, grantsOf }] = [this.#run, this.#to, this.#kind];
    if (this.hasWork) await run.record.save("running");
    const emptied: string[] = [];
    for (const { name, theirs, own } of this.#planned) {
      const subject = `${noun} ${JSON.stringify(name)}`;
      await attempt(run, `The ${subject}`, async () => {
        if (own === undefined) await to.call(`auth/${noun}/add`, { name, options: { no_password: true } });
        if (own === undefined && noun === "user") await noteToken(run, name);
        if (noun === "user" && (own === undefined || this.vanished.has(name)))
          forgetPassword(run, this.#source.name, name);
        for (const [what, grant] of own ?? []) if (!theirs.has(what)) await to.call(`auth/${noun}/revoke`, grant);
        for (const [what, grant] of theirs)
          await attempt(run, `${what} of the ${subject}`, async () => to.call(`auth/${noun}/grant`, grant));
        run.record.noteSource([`etcd ${noun}`, name], fingerprintOf(await grantsOf(to, name)));
        if (this.vanished.has(name)) emptied.push(name);
        else this.writtenCount += 1;
      });
    }
    addDifference(run, emptied, `${noun}{|s} {was|were} deleted in etcd, and lost {its|their} grants`, Infinity);
  }
}

/** Without the role `root`, which has no grants of its own, and is created when a user gets it. */
async function namesOf(side: Side, { noun }: Kind): Promise<ReadonlySet<string>> {
  const names = listOf((await side.call(`auth/${noun}/list`, {}))[`${noun}s`]).map(String);
  return new Set(names.filter((name) => noun === "user" || name !== "root"));
}

function fingerprintOf(grants: Grants): number {
  return Bun.hash.crc32(JSON.stringify(Array.from(grants.values(), (one) => JSON.stringify(one)).toSorted())) + 1;
}

/** A key in base64, with each byte that is no printable ASCII escaped. */
function quoted(key: unknown): string {
  return JSON.stringify(atob(String(key))).replaceAll(
    /[\u007F-\u00FF]/g,
    (byte) => `\\x${byte.codePointAt(0)?.toString(16)}`,
  );
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
