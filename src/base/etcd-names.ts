// The names under which etcd's users and roles are stored: the accessor of a token, and the name of a role and its policy.

const PLAIN = "etcd-";
/** The prefix of all other names. An accessor cannot hold every character, and the names of roles ignore case. */
const HEX = "etcdx-";

export function storedEtcdName(name: string): string {
  return /^[a-z0-9_-]+$/.test(name) ? PLAIN + name : HEX + hexOf(name);
}

/** The reverse of `storedEtcdName`. Undefined: no user or role is stored under this name. */
export function etcdNameOf(stored: string): string | undefined {
  const name = stored.startsWith(HEX) ? textOf(stored.slice(HEX.length)) : stored.slice(PLAIN.length);
  return name !== "" && storedEtcdName(name) === stored ? name : undefined;
}

/** The web UI uses this file, and has no `Buffer`. */
function hexOf(text: string): string {
  return Array.from(new TextEncoder().encode(text), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

function textOf(hex: string): string {
  const bytes = Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
}
