import { createKonsulFsm, type KonsulFsm } from "../../fsm/index.ts";
import type { RegistryCache } from "./registry-cache.ts";

/** The catalog for the local services. In place of the stored one, which must decide nothing, they see an empty one. */
export function withoutStored(fsm: KonsulFsm, cache: RegistryCache): Pick<KonsulFsm, "registry" | "services"> {
  let empty: KonsulFsm | undefined;
  const current = (): KonsulFsm => (cache.isStored ? (empty ??= createKonsulFsm({ watchWindow: 1 })) : fsm);
  return {
    get registry() {
      return current().registry;
    },
    get services() {
      return current().services;
    },
  };
}
