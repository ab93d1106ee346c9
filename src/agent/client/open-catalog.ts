import type { MemberKey } from "../../base/index.ts";
import { createKonsulFsm } from "../../fsm/index.ts";
import { Replica } from "../../replica/index.ts";
import { roomForWatchesIn } from "../agent-budget.ts";
import type { StartOptions } from "../start-options.ts";
import { AclMarker } from "./acl-marker.ts";
import { CatalogStore, type CatalogStoreOptions } from "./catalog-store.ts";
import { initialClusterInfo, type ClusterInfo } from "./cluster-info.ts";
import { FollowedNode } from "./followed-node.ts";
import { KnownHistory } from "./known-history.ts";
import { NORMAL_AGE_MS } from "./link.ts";
import type { OwnProblems } from "./own-problems.ts";
import { RegistryCache } from "./registry-cache.ts";

/** An eighth of a server's: a client agent has no memory guard, and its memory counts on every host. */
const JOIN_BYTES_MAX = 2 * 1024 * 1024;

/** What the agent knows of the cluster, in memory and in its data directory. */
export interface Catalog {
  readonly cluster: ClusterInfo;
  readonly aclMarker: AclMarker;
  readonly history: KnownHistory;
  readonly cache: RegistryCache;
  readonly node: FollowedNode;
  readonly replica: Replica;
  readonly store: CatalogStore;
}

/** The rest of the agent, which the catalog calls only once all of it has started. */
type LaterParts = Pick<CatalogStoreOptions, "hasPermissions" | "isWaitingForJoin" | "onClusterChange"> & {
  readonly problems: OwnProblems;
};

export function openCatalog(options: StartOptions, self: MemberKey, { problems, ...callbacks }: LaterParts): Catalog {
  const { config, clock, logger } = options;
  const fsm = createKonsulFsm({ watchWindow: 1, joinBytesMax: JOIN_BYTES_MAX });
  const cluster = initialClusterInfo(config);
  const aclMarker = new AclMarker(options);
  if (aclMarker.exists) cluster.access.isEnabled = true;
  const history = new KnownHistory(options, fsm.registry);
  const cache: RegistryCache = new RegistryCache({
    clock,
    fsm,
    onFollowed: (index) => node.onFollowed(index),
    onUnreadable: (reason) => {
      logger.warn("This release cannot decode the servers' catalog, and forwards all requests to them", { reason });
      problems.set("machine_too_old", reason);
    },
  });
  const node = new FollowedNode({ clock, self, index: () => fsm.appliedIndex, currentAt: () => cache.currentAt });
  const limited = { limits: config.limits, roomForWatches: roomForWatchesIn(options.budget) };
  const replica = new Replica({ node, fsm, clock, ...limited, normalAgeMs: NORMAL_AGE_MS });
  const store = new CatalogStore({
    ...options,
    cache,
    registry: fsm.registry,
    cluster,
    hadAcls: aclMarker.exists,
    ...callbacks,
  });
  return { cluster, aclMarker, history, cache, node, replica, store };
}
