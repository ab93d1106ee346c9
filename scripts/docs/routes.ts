import type { Call } from "../../src/api/native/route.ts";
import { declaredRoutes, type DeclaredRoute } from "../../src/api/native/testing/declared-routes.ts";
import { code, table } from "./markdown.ts";

/** The permission of each route of the native API, which the OpenAPI document lacks. */
export function routesReference(): string {
  // The other methods of this path are those of the key "txn".
  const routes = declaredRoutes().filter(({ method, path }) => path !== "/kv/txn" || method === "POST");
  return table(
    ["Route", "Permission"],
    routes.map((route) => [code(`${route.method} ${route.path}`), permissionOf(route)]),
  );
}

/** What the route requires of a request that names only its key or service. */
function permissionOf({ needs, method }: DeclaredRoute): string {
  if (needs === "open") return "none";
  const url = new URL("http://localhost/?key=name");
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- permissions depend on these fields alone
  const call = { method, rawName: "name", url, caller: { isStatusForAdmins: false } } as unknown as Call;
  const all = typeof needs === "function" ? needs(call) : [needs.checkedByHandler];
  return all.map(({ resource, capability }) => code(`${resource}:${capability}`)).join(", ") || "any valid token";
}
