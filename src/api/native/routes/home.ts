import { noRoute, type ApiRequest, type Context, type Schema, type ServerContext } from "../../../app/index.ts";
import type { Call, Handle, RouteOptions } from "../route.ts";
import type { Router } from "../router.ts";
import { ready } from "./health.ts";

const PUBLIC: RouteOptions = {
  isServedBeforeRestore: true,
  needs: "open",
  isHidden: true,
  takesOptions: true,
  summary: "",
  responses: { 200: {} },
  query: "any",
};

/** Redirects browsers to the web UI or to Swagger; other clients get a JSON index. */
export function homeRoutes(
  router: Router,
  { hasUi, hasSwagger }: { readonly hasUi: boolean; readonly hasSwagger: boolean },
): void {
  const page = hasUi ? "/ui/" : hasSwagger ? "/swagger" : undefined;
  const home: Handle<ServerContext, Schema> = (context, { request, respond, origin }) => {
    // HAProxy's default health check is `OPTIONS /`.
    if (request.method === "OPTIONS") return ready(context, { respond, origin });
    return page !== undefined && isBrowser(request)
      ? redirect(page)
      : respond.json({ message: "This is a Konsul agent", health: "/health/ready", page });
  };
  router.get("/", home, PUBLIC);
  if (hasUi) router.get("/ui", redirectToUi, PUBLIC);
}

/** Another module serves everything below `/ui/`. */
function redirectToUi(_: Context, { request, url }: Call): Response {
  if (!isBrowser(request)) throw noRoute(url.pathname);
  return redirect("/ui/");
}

function isBrowser({ headers }: ApiRequest): boolean {
  return headers.get("accept")?.includes("text/html") === true;
}

function redirect(path: string): Response {
  return new Response(null, { status: 302, headers: { Location: path, Vary: "Accept" } });
}
