import type { InstanceAddress } from "../../http/index.ts";
import { decodeName } from "../keys/key-path.ts";
import { splitCheckId, toCheckId } from "./check-id.ts";

/** The service is in the path, and the ID in the query. */
export const ID_IN_QUERY: InstanceAddress = {
  read: ({ rawName, url }) => ({ name: decodeName(rawName), id: url.searchParams.get("id") ?? undefined }),
  write: (url, { id }) => url.searchParams.set("id", id),
};

/** The path ends with the ID of the instance's own check. */
export const ID_IN_CHECK: InstanceAddress = {
  read: ({ rawName }) => {
    const [, name = "", ...rest] = splitCheckId(decodeName(rawName));
    return { name, id: rest.length === 0 ? undefined : rest.join(":") };
  },
  write: (url, { name, id }) => {
    url.pathname = `/health/check/${encodeURIComponent(toCheckId(name, id))}`;
  },
};
