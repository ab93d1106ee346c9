import { format } from "../../base/index.ts";

const { added, flag, list, optional, pair, record, text, u16, u32, u53, union, word } = format;

/** The body of the call `dns`. */
export const lookupFormat = record({
  kind: word(["linked", "datacenter", "service", "node", "query"]),
  /** A byte of a label may take two in UTF-8. */
  datacenter: text(126),
  labels: list(text(126), 127),
  isAnonymous: flag,
  onlyPassing: flag,
  /** The digest of the agent's last result; empty: it has none. */
  digest: added(text(64)),
});

const instancesFormat = record({
  datacenter: text(),
  instances: list(
    record({ service: text(), node: text(), host: text(), hasAddressOfNode: flag, port: u16, weight: u16 }),
  ),
  hasOwnToken: flag,
  ttlSeconds: optional(u32),
  near: text(),
  changeIndex: added(u53),
  /** The `otherHost` of each instance, or nothing if none has one. Earlier releases read no further field in a row. */
  otherHosts: added(list(text())),
});

type Instances = Omit<format.ValueOf<typeof instancesFormat>, "otherHosts" | "instances"> & {
  readonly instances: readonly (format.ValueOf<typeof instancesFormat>["instances"][number] & {
    readonly otherHost?: string | undefined;
  })[];
};

const withOtherHosts: format.Format<Instances> = {
  write: (out, found) => {
    const all = found.instances.map(({ otherHost = "" }) => otherHost);
    instancesFormat.write(out, all.some((host) => host !== "") ? { ...found, otherHosts: all } : found);
  },
  read: (from) => {
    const { otherHosts, ...found } = instancesFormat.read(from);
    if (otherHosts === undefined) return found;
    return { ...found, instances: found.instances.map((one, at) => ({ ...one, otherHost: otherHosts[at] })) };
  },
};

/** The response to the call `dns`. */
export const foundFormat = union({
  instances: withOtherHosts,
  node: record({ name: text(), host: text(), meta: list(pair(text(), text())), otherHost: added(text()) }),
  linked: record({ names: list(text()) }),
  empty: record({}),
  missing: record({}),
  failed: record({}),
  unavailable: record({}),
  /** The result has the digest in the call. */
  unchanged: record({}),
});

/** A server responds to the call `dns-change` after this time at the latest. */
export const CHANGE_WAIT_MS = 30_000;

export function resultDigest(encoded: Uint8Array): string {
  return Bun.hash(encoded).toString(36);
}
