import { requireBody } from "../consul-api/client.ts";
import { isSameNode, isSameRow, type Check, type Instance } from "./catalog-types.ts";
import type { Identity } from "./copy-record.ts";
import type { Migration } from "./run.ts";
import { Skipped } from "./skipped.ts";

/** Konsul's catalog as it was before this run, and what the run skips because it was changed or deleted there. */
export class OwnCatalog {
  readonly skippedServices: Skipped;
  readonly #skippedChecks: Skipped;
  readonly #migration: Migration;
  /** By path. */
  readonly #reads = new Map<string, unknown>();

  constructor(migration: Migration) {
    this.#migration = migration;
    this.skippedServices = new Skipped(migration, "service{|s}");
    this.#skippedChecks = new Skipped(migration, "check{|s}");
  }

  async instancesOf(service: string): Promise<readonly Instance[]> {
    const rows = await this.#read<readonly Instance[]>(healthPath(service));
    // The route also finds the name in other letter case.
    return rows.filter(({ Service }) => Service.Service === service);
  }

  /** The checks of a node or service that exists in Konsul, without those that were deleted there. */
  async undeleted(
    owner: Identity,
    checks: readonly Check[],
    { path, isOwn }: { readonly path: string; readonly isOwn: (own: Check, wanted: Check) => boolean },
  ): Promise<readonly Check[]> {
    const kept: Check[] = [];
    for (const check of checks) {
      const { CheckID: name } = check;
      const exists = (await this.#read<readonly Check[]>(path)).some((own) => isOwn(own, check));
      // Its status changes all the time, so only a deletion counts.
      const candidate = { identity: checkIdentity(name, owner), name, own: undefined, path };
      if (exists || (await this.#skippedChecks.reason(candidate)) === undefined) kept.push(check);
    }
    return kept;
  }

  /** Whether Konsul has each of these checks as it is in the source. */
  async hasChecks(checks: readonly Check[], path: string): Promise<boolean> {
    const own = checks.length === 0 ? [] : await this.#read<readonly Check[]>(path);
    return checks.every((check) =>
      own.some((one) => one.CheckID === check.CheckID && isSameNode(one.Node, check.Node) && isSameRow(one, check)),
    );
  }

  noteCopied(owner: Identity, checks: readonly Check[]): void {
    this.#migration.record.noteCopied(owner);
    for (const { CheckID } of checks) this.#migration.record.noteCopied(checkIdentity(CheckID, owner));
  }

  /** The run itself has removed these checks, so the source may bring them back. */
  forgetChecks(owner: Identity, ids: readonly string[]): void {
    for (const id of ids) this.#migration.record.forget(checkIdentity(id, owner));
  }

  report(): void {
    this.skippedServices.report("registered");
    this.#skippedChecks.report();
  }

  async #read<T>(path: string): Promise<T> {
    if (!this.#reads.has(path)) this.#reads.set(path, await this.#migration.to.json(path));
    return requireBody(this.#reads.get(path));
  }
}

export function healthPath(service: string): string {
  return `health/service/${encodeURIComponent(service)}`;
}

export function serviceIdentity(node: string, service: string, id: string): Identity {
  return ["service", node, service, id];
}

function checkIdentity(id: string, owner: Identity): Identity {
  return ["check", id, ...owner];
}
