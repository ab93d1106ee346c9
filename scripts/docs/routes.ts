import { parametersText, selectorText } from "../../src/api/native/describe-modes.ts";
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

/** Which parameters go together. The other paths of single keys, and the deletion of all keys, have the same modes. */
export function modesReference(): string {
  const routes = declaredRoutes().filter(({ method, path }) => !/^\S+ \/kv(\/txn)?$|^DELETE \/kv\/$/.test(`${method} ${path}`));
  const rows = routes.flatMap(({ method, path, modes = [] }) =>
    modes.map((one, at) => [at === 0 ? code(`${method} ${path}`) : "", selectorText(one), parametersText(one)]),
  );
  return table(["Route", "With", "Also takes"], rows);
}

/** What the route requires of a request that names only its key or service. */
function permissionOf(route: DeclaredRoute): string {
  const { method } = route;
  const { needs } = route.modes?.at(-1) ?? route;
  if (needs === "open") return "none";
  const url = new URL("http://localhost/?key=name");
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- permissions depend on these fields alone
  const call = { method, rawName: "name", url, caller: { isStatusForAdmins: false } } as unknown as Call;
  const all = typeof needs === "function" ? needs(call) : [needs.checkedByHandler];
  return all.map(({ resource, capability }) => code(`${resource}:${capability}`)).join(", ") || "any valid token";
}
