import { ByteReader, format, utf8 } from "../../base/index.ts";
import type { StoredRowFormat } from "../state/row-format.ts";
import { jsonText, nameText, pairs } from "./fields.ts";

const { flag, list, oneOf, optional, record, text, u16, u32, u53 } = format;

/** The fields of a service instance in a registration. */
export const instanceFields = {
  /** The instance's id on its node: the service ID of Consul's API. */
  id: nameText,
  /** The name of the service. */
  service: nameText,
  /** Empty: the address of the node. */
  address: text(4096),
  port: u16,
  /** In the order they were given. */
  tags: list(text(4096), 1000),
  /** Sorted by `pairsOf`. */
  meta: pairs,
  /** By kind, such as `wan`; in the order of the kinds. */
  taggedAddresses: list(record({ kind: text(256), address: text(4096), port: u16 }), 100),
  weights: record({ passing: u32, warning: u32 }),
  enableTagOverride: flag,
  /** The instance is removed after it has been critical for this long without a break, in ms; 0: never. */
  deregisterAfterMs: u53,
  /**
   * The API that registered the instance. The cluster renews and checks instances of `native` and `agent`, so the death
   * of a server says nothing about them. `server`: a member of this cluster. `file`: the agent of a machine read it from a
   * file; of cluster version 3.
   */
  origin: oneOf(["native", "agent", "catalog", "server", "file"]),
  /** Fields that Konsul does not interpret (Proxy, Connect, Ports, Locality, …), as one JSON object; empty: none. */
  extra: jsonText,
};

const instance = record({
  ...instanceFields,
  /** The name of its node, in that node's own letters. */
  node: nameText,
  /** The instance's id in its service: the id of the native API. */
  instance: nameText,
  /** Cluster time in ms since which one check or another has been critical without a break; missing: no check is. */
  criticalSince: optional(u53),
  createIndex: u53,
  /** Index of the last change of the instance itself, without its checks. */
  modifyIndex: u53,
});

/** An instance of a service. */
export type InstanceRow = format.ValueOf<typeof instance>;

export const instanceRowFormat: StoredRowFormat<InstanceRow> = { section: 21, name: "instances", ...instance };

/** A server's own instance, which no restore brings into a cluster. `row`: the key, then the fields. */
export function isServerInstance(section: number, row: Uint8Array): boolean {
  if (section !== instanceRowFormat.section) return false;
  const reader = new ByteReader(row);
  reader.bytes();
  return instanceRowFormat.read(reader).origin === "server";
}

/** The keys of a service's instances stand together. */
export function instanceKeyText({ service, instance: id }: Pick<InstanceRow, "service" | "instance">): string {
  return `${service}\0${id}`;
}

export function instanceKey(row: Pick<InstanceRow, "service" | "instance">): Uint8Array {
  return utf8(instanceKeyText(row));
}
