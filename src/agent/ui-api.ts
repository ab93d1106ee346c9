import type { Api } from "../api/http/index.ts";

/** Loaded at first use, to save memory and start time. */
declare function require(name: "../ui/index.ts"): typeof import("../ui/index.ts");

/** The web UI. Its files reveal nothing about the cluster, and a browser that loads it has no token to send. */
export const UI_API: Api = {
  prefix: "/ui/",
  addRoutes: (routes) =>
    routes.add("GET", "/ui/*", {
      atClient: "process",
      isUnlimited: true,
      handle: (_, { request, url, requestId, caller }) => {
        caller.open();
        const response = require("../ui/index.ts").uiResponse(request, url.pathname);
        response.headers.set("X-Request-Id", requestId);
        return response;
      },
    }),
  secretOf: () => undefined,
  refuse: ({ status, message, headers }, { requestId }) =>
    new Response(message, { status, headers: { ...headers, "X-Request-Id": requestId } }),
};
