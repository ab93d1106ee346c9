import type { JSX } from "preact";
import { isAllowed, type Permissions } from "../api/permissions.ts";
import { page, to } from "../router.ts";
import { mayView, usePermissions } from "../state/permissions.ts";

const NAMES: Readonly<Record<string, string>> = {
  services: "services",
  service: "services",
  kv: "keys",
  key: "keys",
  "new-key": "keys",
  history: "history",
  backups: "backups",
  machines: "machines",
  machine: "machines",
};

/** Stands in place of a view of which the token may know nothing. */
export function Forbidden(): JSX.Element | null {
  const keys = usePermissions({ resource: "kv", name: "" });
  const services = usePermissions({ resource: "service", name: "" });
  if (keys === undefined || services === undefined) return null;
  const name = keys.token?.description ?? "";
  const may = [mayText(keys, "keys", "write"), mayText(services, "services", "register")].filter((one) => one !== "");
  return (
    <>
      <h1>
        {name === "" ? "Your token" : name} may not see {NAMES[page.value] ?? "the cluster"}
      </h1>
      <p class="description">
        {may.length === 0 ? "" : `It may ${may.join(", and ")}. `}Whoever runs the cluster can allow more.
      </p>
      {mayView(["kv"]) && (
        <div class="bar">
          <a class="button" href={to("kv")}>
            To its keys
          </a>
        </div>
      )}
    </>
  );
}

/** What the rights allow: `read and write keys below config/web/`. Empty: nothing. */
function mayText(permissions: Permissions, what: string, change: string): string {
  const places = (capability: string): string =>
    isAllowed(permissions, capability) ? "" : (permissions.may.get(capability)?.below.join(", ") ?? "");
  const [read, write] = [places("read"), places(change)];
  if (!isAllowed(permissions, "read") && read === "") return "";
  const isChanged = (isAllowed(permissions, change) || write !== "") && write === read;
  return `read ${isChanged ? "and write " : ""}${what}${read === "" ? "" : ` below ${read}`}`;
}
