import { nameSuffix } from "../../base/server-names.ts";
import { readServers } from "../api/cluster.ts";
import { useLive } from "./live.ts";

/** Returns what to call the server with an ID: its name, unless that is unknown or ambiguous. Needs `cluster:read`. */
export function useServerNames(): (id: string) => string {
  const servers = useLive({ name: "servers", kind: "cluster", load: readServers }).data?.servers ?? [];
  return (id) => (nameSuffix(servers, id) === "" ? id : (servers.find((one) => one.id === id)?.name ?? id));
}
