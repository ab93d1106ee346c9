import type { JSX } from "preact";
import { isAllowed, type Permissions } from "../api/permissions.ts";
import { useOwnToken } from "../components/account.tsx";
import { page, to } from "../router.ts";
import { mayView, usePermissions } from "../state/permissions.ts";

const NAMES: Readonly<Record<string, string>> = {
  services: "services",
  service: "services",
  kv: "keys",
  key: "keys",
  "new-key": "keys",
  sessions: "sessions",
  history: "history",
  backups: "backups",
  machines: "machines",
  machine: "machines",
};

/** Shown instead of a page for which the token has no permission. */
export function Forbidden(): JSX.Element | null {
  const keys = usePermissions({ resource: "kv", name: "" });
  const services = usePermissions({ resource: "service", name: "" });
  const { data: own, error } = useOwnToken();
  if (keys === undefined || services === undefined || (own ?? error) === undefined) return null;
  const name = own?.subject ?? own?.description ?? "";
  const may = [permissionsText(keys, "keys", "write"), permissionsText(services, "services", "register")].filter(
    (one) => one !== "",
  );
  return (
    <>
      <h1>
        {name === "" ? "Your token" : name} may not view {NAMES[page.value] ?? "the cluster"}
      </h1>
      <p class="description">
        {may.length === 0 ? "" : `It may ${may.join(", and ")}. `}An administrator can grant more permissions.
      </p>
      {mayView(["kv"]) && (
        <div class="bar">
          <a class="button" href={to("kv")}>
            Go to Keys
          </a>
        </div>
      )}
    </>
  );
}

/** The permissions in words: `read and write keys with the prefix config/web/`. Empty: none. */
function permissionsText(permissions: Permissions, what: string, change: string): string {
  const prefixes = (capability: string): string =>
    isAllowed(permissions, capability) ? "" : (permissions.may?.[capability]?.below?.join(", ") ?? "");
  const [read, write] = [prefixes("read"), prefixes(change)];
  if (!isAllowed(permissions, "read") && read === "") return "";
  const isChanged = (isAllowed(permissions, change) || write !== "") && write === read;
  return `read ${isChanged ? "and write " : ""}${what}${read === "" ? "" : ` with the prefix ${read}`}`;
}
