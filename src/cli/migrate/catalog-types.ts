// The parts of Consul's catalog that a migration reads, from either cluster.
import { defaultPortOf, isObject } from "../../base/index.ts";
import type { OwnRow } from "./copy-record.ts";

export interface Node extends OwnRow {
  readonly ID?: string;
  readonly Node: string;
  readonly Address: string;
  readonly TaggedAddresses?: Readonly<Record<string, string>> | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
}

export interface Service extends OwnRow {
  readonly ID: string;
  readonly Service: string;
  readonly Address: string;
  readonly Port: number;
  readonly Tags?: readonly string[] | null;
  /** Only in Konsul: the instance is a copy of this one. */
  readonly MigratedFrom?: { readonly Node: string; readonly ServiceID: string };
}

export interface Check {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  readonly Status: string;
  readonly Notes: string;
  readonly Output: string;
  readonly ServiceID: string;
  readonly Type?: string;
  readonly Definition?: Readonly<Record<string, unknown>>;
}

/** A row of `health/service`. */
export interface Instance {
  readonly Node: Node;
  readonly Service: Service;
  readonly Checks: readonly Check[];
}

/** A node of the source, with all its services and checks. */
export interface SourceNode {
  readonly node: Node;
  readonly services: readonly Service[];
  readonly checks: readonly Check[];
}

/** The check that every node with an agent has. */
export const SERF_HEALTH = "serfHealth";

export function isSameNode(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}

export function addressOf({ Node, Service }: Pick<Instance, "Node" | "Service">): string {
  return Service.Address || Node.Address;
}

export function isSameService(a: Service, b: Service): boolean {
  const hasSameTags = JSON.stringify(a.Tags ?? []) === JSON.stringify(b.Tags ?? []);
  return a.Address === b.Address && portOf(a) === portOf(b) && hasSameTags;
}

/** The fields that each cluster sets for itself. */
const OWN_FIELDS = new Set(["CreateIndex", "ModifyIndex", "Datacenter"]);

/** Whether registering the source's row would change nothing. */
export function isSameRow(own: object | undefined, source: object): boolean {
  const [a, b] = [own ?? {}, source].map((row) => Object.entries(row).filter(([name]) => !OWN_FIELDS.has(name)));
  return Bun.deepEquals(setFields(a ?? []), setFields(b ?? []));
}

/** Each release writes an unset field in its own way, or omits it. */
function setFields(fields: readonly (readonly [string, unknown])[]): object {
  const isSet = (value: unknown): boolean =>
    isObject(value) ? Object.values(value).some(isSet) : Array.isArray(value) ? value.length > 0 : Boolean(value);
  return Object.fromEntries(
    fields.filter(([name, value]) => isSet(name.endsWith("Meta") ? Object.keys(value ?? {}) : value)),
  );
}

/** Consul lists a node's service with port 0 if it has only `Ports`, where Konsul has the default port. */
export function portOf(service: Service): number {
  return service.Port || defaultPortOf(service);
}
