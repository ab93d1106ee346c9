// The names under which etcd's users and roles are stored: the accessor of a token, and the name of a role and its policy.

const PLAIN = "etcd-";
/** The prefix of all other names. An accessor cannot hold every character, and the names of roles ignore case. */
const HEX = "etcdx-";

export function storedEtcdName(name: string): string {
  return /^[a-z0-9_-]+$/.test(name) ? PLAIN + name : HEX + Buffer.from(name).toString("hex");
}

/** The reverse of `storedEtcdName`. Undefined: no user or role is stored under this name. */
export function etcdNameOf(stored: string): string | undefined {
  const name = stored.startsWith(HEX)
    ? Buffer.from(stored.slice(HEX.length), "hex").toString()
    : stored.slice(PLAIN.length);
  return name !== "" && storedEtcdName(name) === stored ? name : undefined;
}
