import { isIP } from "node:net";
import { isForwardable, isLoopback, isWithin, NETWORKS, type InterfaceAddress } from "./interface-addresses.ts";
import { IFF } from "./system-addresses.ts";

type Addresses = readonly InterfaceAddress[];

/**
 * Expands each `{{ … }}` as go-sockaddr does: a source such as `GetPrivateIP`, then steps separated by `|`. One that
 * finds no address is empty. @throws SyntaxError with the unsupported part
 */
export function expandAddressTemplate(template: string, own: Addresses): string {
  const trimmed = template.replaceAll(/\s*\{\{-\s/g, "{{").replaceAll(/\s-\}\}\s*/g, "}}");
  const unrolled = trimmed.replaceAll(RANGE, (_, pipeline: string, body: string) => {
    const found = evaluated(pipeline, own);
    if (typeof found === "string") throw new SyntaxError("range needs interfaces, and there are addresses after it");
    return found.map((one) => expanded(body, own, one)).join("");
  });
  return expanded(unrolled, own);
}

const RANGE = /\{\{\s*range\s([^]*?)\}\}([^]*?)\{\{\s*end\s*\}\}/g;

/** `current`: what `.` stands for in the body of a `range`. */
function expanded(text: string, own: Addresses, current?: InterfaceAddress): string {
  return text.replaceAll(/\{\{([^]*?)\}\}/g, (_, pipeline: string) => {
    const chosen = evaluated(pipeline, own, current);
    return typeof chosen === "string" ? chosen : joined(chosen, " ");
  });
}

function evaluated(pipeline: string, own: Addresses, current?: InterfaceAddress): Addresses | string {
  const [source = [], ...steps] = stepsOf(pipeline);
  if (current === undefined || source.at(-1) !== ".") return steps.reduce(applyStep, sourceOf(source, own));
  // `attr "address" .` means `. | attr "address"`.
  return (source.length === 1 ? steps : [source.slice(0, -1), ...steps]).reduce(applyStep, [current]);
}

/** The words of each step; a quoted string is one word. */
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
  const isReserved = testOf("rfc", "6890");
  const reachable = own.filter(isForwardable);
  const up = reachable.filter(({ flags }) => (flags & IFF.up) !== 0);
  const [near, bySize] = [sorted(up, "default,type,size"), sorted(reachable, "type,size")];
  const privates = near.filter(isReserved);
  const publics = near.filter((one) => !isReserved(one));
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
      return joined(bySize.filter(isReserved), " ");
    case "GetPublicIP":
      return joined(publics.slice(0, 1), "");
    case "GetPublicIPs":
      return joined(
        bySize.filter((one) => !isReserved(one)),
        " ",
      );
    case "GetInterfaceIP":
      return joined(bySize.filter(isNamed).slice(0, 1), "");
    case "GetInterfaceIPs":
      return joined(sorted(own.filter(isNamed), "type,size"), " ");
    case "printf":
      if (of.includes("%")) throw new SyntaxError("printf with arguments is not supported in an address template");
      return of;
    default:
      throw new SyntaxError(`${name} is not supported in an address template`);
  }
}

function applyStep(found: Addresses | string, [name = "", what = "", of = ""]: readonly string[]): Addresses | string {
  if (typeof found === "string" && name === "printf" && /^[^%]*%[sv][^%]*$/.test(what))
    return what.replace(/%./, () => found);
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

/** Sort keys. Numbers are padded, so that they sort as strings. */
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

/** Flags of an interface. In go-sockaddr `down` adds no bit, so by itself it matches every interface. */
const INTERFACE_FLAGS: ReadonlyMap<string, number> = new Map([
  ["up", IFF.up],
  ["down", 0],
  ["broadcast", IFF.broadcast],
  ["loopback", IFF.loopback],
  ["multicast", IFF.multicast],
  ["point-to-point", IFF.pointToPoint],
]);

const isLinkLocal = isWithin(["169.254.0.0/16", "fe80::/10"]);

/** Flags of an address. No interface has a multicast or unspecified address. */
const ADDRESS_FLAGS: ReadonlyMap<string, Test> = new Map<string, Test>([
  ["forwardable", isForwardable],
  ["global unicast", (one) => !isLoopback(one) && !isLinkLocal(one)],
  ["link-local unicast", isLinkLocal],
  ["loopback", isLoopback],
  ["interface-local multicast", () => false],
  ["link-local multicast", () => false],
  ["unspecified", () => false],
]);

/** As in go-sockaddr, an address matches with all of the interface flags, or with any of the address flags. */
function flagsTest(names: readonly string[]): Test {
  const unknown = names.find((name) => !INTERFACE_FLAGS.has(name) && !ADDRESS_FLAGS.has(name));
  if (unknown !== undefined) throw new SyntaxError(`"${unknown}" is not an interface flag`);
  const bits = names.flatMap((name) => INTERFACE_FLAGS.get(name) ?? []);
  const hasAll: Test = ({ flags }) => bits.length > 0 && bits.every((bit) => (flags & bit) === bit);
  return either([hasAll, ...names.flatMap((name) => ADDRESS_FLAGS.get(name) ?? [])]);
}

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
      return flagsTest(parts);
    case "size":
      if (!/^\d+$/.test(of)) throw new SyntaxError(`"size" must be a prefix length such as 24, not "${of}"`);
      return ({ bits }) => bits === Number(of);
    default:
      throw new SyntaxError(`"${what}" is not supported in an address template`);
  }
}
