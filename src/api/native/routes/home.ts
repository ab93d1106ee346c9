import { noRoute, type Context } from "../../../app/index.ts";
import type { Call, Handle, RouteOptions } from "../route.ts";
import type { Router } from "../router.ts";
import { ready } from "./health.ts";

const PUBLIC: RouteOptions = {
  needs: "open",
  isHidden: true,
  takesOptions: true,
  summary: "",
  query: "any",
  responses: {},
};

/** Sends browsers to the page for people, or to that of the API, and tells other clients where to ask. */
export function homeRoutes(
  router: Router,
  { hasUi, hasSwagger }: { readonly hasUi: boolean; readonly hasSwagger: boolean },
): void {
  const page = hasUi ? "/ui/" : hasSwagger ? "/swagger" : undefined;
  const home: Handle = (context, { request, respond }) => {
    // HAProxy's plain check asks here whether this node may get requests.
    if (request.method === "OPTIONS") return ready(context, { respond });
    return page !== undefined && isBrowser(request)
      ? redirect(page)
      : respond.json({ message: "This is a Konsul agent", health: "/health/ready", page });
  };
  router.get("/", home, PUBLIC);
  if (hasUi) router.get("/ui", toPage, PUBLIC);
}

/** Another room serves all below `/ui/`. */
function toPage(_: Context, { request, url }: Call): Response {
  if (!isBrowser(request)) throw noRoute(url.pathname);
  return redirect("/ui/");
}

function isBrowser({ headers }: Request): boolean {
  return headers.get("accept")?.includes("text/html") === true;
}

function redirect(path: string): Response {
  return new Response(null, { status: 302, headers: { Location: path, Vary: "Accept" } });
}
