import type { LinkedDatacenters, ServerContext } from "../../app/index.ts";
import type { Links } from "../../datacenter/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { NodeStart } from "../start-options.ts";

declare function require(name: "../../datacenter/index.ts"): typeof import("../../datacenter/index.ts");

const UNLINKED = { kind: "unlinked", reason: "no datacenter is linked" } as const;

export interface RunningDatacenters extends Pick<ServerContext, "linking"> {
  readonly datacenters: LinkedDatacenters;
  readonly stop: () => void;
}

/** Keeps the links in step with their table. Their module is loaded with the first link, or request about one. */
export function startDatacenters(options: NodeStart, replica: Replica): RunningDatacenters {
  const { fsm } = replica;
  let links: Links | undefined;
  let [isOutdated, isStopped] = [true, false];
  const listeners: (() => void)[] = [];
  const onReadChange = (): void => listeners.forEach((listener) => listener());
  const loaded = (): Links => (links ??= loadLinks(options, replica, onReadChange));
  const current = (): Links | undefined => {
    // At index 0 a snapshot is replacing the state.
    if (!isOutdated || isStopped || fsm.stateIndex === 0) return links;
    isOutdated = false;
    if (links !== undefined || fsm.datacenters.list().some(([, row]) => row.link !== undefined)) loaded().follow();
    return links;
  };
  const forget = fsm.datacenters.onChange(() => {
    isOutdated = true;
    options.clock.defer(() => void current());
  });
  current();
  return {
    datacenters: {
      list: () => current()?.list() ?? [],
      send: async (name, request) => current()?.send(name, request) ?? UNLINKED,
      verifySecret: async (name, secret) => current()?.verifySecret(name, secret) ?? UNLINKED,
      read: async (name, path) => current()?.read(name, path) ?? UNLINKED,
      onChange: (listener) => void listeners.push(listener),
    },
    linking: () => current() ?? loaded(),
    stop: () => {
      isStopped = true;
      forget();
      links?.stop();
    },
  };
}

function loadLinks(
  { config, clock, logger, files, budget }: NodeStart,
  replica: Replica,
  onReadChange: () => void,
): Links {
  const module = require("../../datacenter/index.ts");
  const { http, peer, metrics } = files;
  // `auto_tls.ca` says nothing about an API that has the operator's own certificate.
  const ca = (): string =>
    http === undefined
      ? ""
      : module.authoritiesOf(http.current.cert, [config.autoTls.ca, peer?.current.ca ?? "", http.current.ca]);
  const { isEnabled, areClientsChecked } = config.tls;
  const hasAcls = config.acl.isEnabled;
  return new module.Links({
    replica,
    clock,
    logger,
    metrics,
    hasAcls,
    onReadChange,
    onRejection: (address, reason) => void budget.ports.http.streams.report("streams", address, reason),
    tls: { isEnabled, areClientsChecked, ca },
  });
}
