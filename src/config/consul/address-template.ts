import { isIP } from "node:net";
import { isForwardable, isLoopback, isWithin, NETWORKS, type InterfaceAddress } from "./interface-addresses.ts";

type Addresses = readonly InterfaceAddress[];

/**
 * Puts addresses of this machine in the place of each `{{ … }}`, in the language of go-sockaddr: a source such as
 * `GetPrivateIP`, and steps behind `|`. @throws SyntaxError with the part that is not understood, or has no address
 */
export function expandAddressTemplate(template: string, own: Addresses): string {
  return template.replaceAll(/\{\{([^]*?)\}\}/g, (written, inner: string) => {
    const [source = [], ...steps] = stepsOf(inner);
    const chosen = steps.reduce<Addresses | string>((found, step) => taken(found, step), sourceOf(source, own));
    const text = typeof chosen === "string" ? chosen : joined(chosen, " ");
    if (text === "") throw new SyntaxError(`${written}: this machine has no such address`);
    return text;
  });
}

/** The words between the bars; quotes hold a word together. */
function stepsOf(inner: string): readonly (readonly string[])[] {
  const steps: string[][] = [[]];
  for (const [word, quoted, raw] of inner.matchAll(/"((?:[^"\\]|\\.)*)"|`([^`]*)`|\||[^\s|"`]+/g)) {
    if (word === "|") steps.push([]);
    else steps.at(-1)?.push(quoted?.replaceAll(/\\(.)/g, "$1") ?? raw ?? word);
  }
  return steps;
}

function joined(found: Addresses, between: string): string {
  return found.map(({ address }) => address).join(between);
}

function sourceOf([name = "", of = ""]: readonly string[], own: Addresses): Addresses | string {
  const isSetAside = testOf("rfc", "6890");
  const reachable = own.filter(isForwardable);
  const [near, bySize] = [sorted(reachable, "default,type,size"), sorted(reachable, "type,size")];
  const privates = near.filter(isSetAside);
  const publics = near.filter((one) => !isSetAside(one));
  const isNamed = testOf("name", of);
  switch (name) {
    case "GetAllInterfaces":
      return own;
    case "GetDefaultInterfaces":
      return own.filter(({ isDefault }) => isDefault);
    case "GetPrivateInterfaces":
      return privates;
    case "GetPublicInterfaces":
      return publics;
    case "GetPrivateIP":
      return joined(privates.slice(0, 1), "");
    case "GetPrivateIPs":
      return joined(bySize.filter(isSetAside), " ");
    case "GetPublicIP":
      return joined(publics.slice(0, 1), "");
    case "GetPublicIPs":
      return joined(
        bySize.filter((one) => !isSetAside(one)),
        " ",
      );
    case "GetInterfaceIP":
      return joined(bySize.filter(isNamed).slice(0, 1), "");
    case "GetInterfaceIPs":
      return joined(sorted(own.filter(isNamed), "type,size"), " ");
    case "printf":
      if (of.includes("%")) throw new SyntaxError("printf can only write a text here");
      return of;
    default:
      throw new SyntaxError(`${name} is not supported in an address template`);
  }
}

function taken(found: Addresses | string, [name = "", what = "", of = ""]: readonly string[]): Addresses | string {
  if (typeof found === "string") throw new SyntaxError(`${name} needs interfaces, and there are addresses before it`);
  switch (name) {
    case "include":
      return found.filter(testOf(what, of));
    case "exclude": {
      const test = testOf(what, of);
      return found.filter((one) => !test(one));
    }
    case "sort":
      return sorted(found, what);
    case "unique": {
      const key = keyOf(what);
      return found.filter((one, at) => found.findIndex((other) => key(other) === key(one)) === at);
    }
    case "limit":
      return found.slice(0, Number(what));
    case "offset":
      return found.slice(Number(what));
    case "attr":
      return shown(found.slice(0, 1), what, "");
    case "join":
      return shown(found, what, of);
    default:
      throw new SyntaxError(`${name} is not supported in an address template`);
  }
}

function shown(found: Addresses, what: string, between: string): string {
  if (what !== "address" && what !== "name") throw new SyntaxError(`"${what}" is not supported in an address template`);
  return found.map((one) => one[what]).join(between);
}

/** What addresses are sorted by. Texts and numbers of one key are of the same length. */
const KEYS: Readonly<Record<string, (one: InterfaceAddress) => string>> = {
  address: ({ address }) => address.replaceAll(/\d+(?=\.|$)/g, (part) => part.padStart(3, "0")),
  default: ({ isDefault }) => (isDefault ? "0" : "1"),
  name: ({ name }) => name,
  private: (one) => (NETWORKS.get("6890")?.(one) === true ? "0" : "1"),
  size: ({ bits }) => String(bits).padStart(3, "0"),
  type: ({ address }) => String(isIP(address)),
};

function keyOf(name: string): (one: InterfaceAddress) => string {
  const key = KEYS[name];
  if (key === undefined) throw new SyntaxError(`"${name}" is not supported in an address template`);
  return key;
}

/** By several keys, such as `type,-size`: `-` is the other direction. */
function sorted(found: Addresses, by: string): Addresses {
  return by.split(",").reduceRight((rest, written) => {
    const [, sign, name = ""] = /^\s*([+-]?)(.*?)\s*$/.exec(written.toLowerCase()) ?? [];
    const key = keyOf(name);
    const order = sign === "-" ? -1 : 1;
    return rest.toSorted((a, b) => order * (Number(key(a) > key(b)) - Number(key(a) < key(b))));
  }, found);
}

/** One of several flags is enough. The system lists only interfaces that are up. */
const FLAGS: Readonly<Record<string, (one: InterfaceAddress) => boolean>> = {
  up: () => true,
  forwardable: isForwardable,
  loopback: isLoopback,
};

const TYPES: Readonly<Record<string, readonly number[]>> = { ip: [4, 6], ipv4: [4], ipv6: [6] };

type Test = (one: InterfaceAddress) => boolean;

function either(tests: readonly Test[]): Test {
  return (one) => tests.some((test) => test(one));
}

function testOf(what: string, of: string): Test {
  const parts = of.toLowerCase().split("|");
  const all = <T>(known: (part: string) => T | undefined): readonly T[] =>
    parts.map((part) => {
      const found = known(part);
      if (found === undefined) throw new SyntaxError(`"${what}" "${part}" is not supported in an address template`);
      return found;
    });
  switch (what.toLowerCase()) {
    case "name":
      return ({ name }) => new RegExp(of).test(name);
    case "address":
      return ({ address }) => new RegExp(of).test(address);
    case "network":
      return isWithin(parts);
    case "type": {
      const types = all((part) => TYPES[part]).flat();
      return ({ address }) => types.includes(isIP(address));
    }
    case "rfc":
    case "rfcs":
      return either(all((part) => NETWORKS.get(part)));
    case "flag":
    case "flags":
      return either(all((part) => FLAGS[part]));
    default:
      throw new SyntaxError(`"${what}" is not supported in an address template`);
  }
}
