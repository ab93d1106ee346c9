import bundlePath from "swagger-ui-dist/swagger-ui-bundle.js" with { type: "file" };
import stylePath from "swagger-ui-dist/swagger-ui.css" with { type: "file" };
import { noRoute } from "../../../app/index.ts";
import type { Routes } from "../../http/index.ts";
import type { Handle, RouteOptions } from "../route.ts";
import type { Router } from "../router.ts";

/** Loaded at first use, to save memory and start time. */
declare function require(name: "../describe-api.ts"): typeof import("../describe-api.ts");

/** Less white space than Swagger UI's own, so that the first screen lists the main groups. */
const STYLE = `.swagger-ui .info { margin: 16px 0 0 }
.swagger-ui .info p { margin: 8px 0 }
.swagger-ui .scheme-container { margin: 0 0 8px; padding: 8px 0 }
.swagger-ui .opblock-tag { font-size: 18px; margin: 0; padding: 6px 20px 6px 10px }`;

const PAGE = `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>Konsul API</title>
<link rel="stylesheet" href="/swagger/ui.css"><style>${STYLE}</style></head>
<body><div id="ui"></div><script src="/swagger/ui.js"></script><script src="/swagger/start.js"></script></body></html>`;

/**
 * The page hides the operations on the key `txn`. The document keeps them, as generated clients may call them.
 * The groups start closed, as a table of contents: Swagger UI renders only the rows in view, so a browser's search
 * finds no others.
 */
const START = `fetch("/swagger/json").then((response) => response.json()).then((spec) => {
  spec.paths["/kv/txn"] = { post: spec.paths["/kv/txn"].post };
  spec.externalDocs = { url: location.origin + "/swagger/json", description: "OpenAPI document" };
  SwaggerUIBundle({ spec, dom_id: "#ui", validatorUrl: null, docExpansion: "none" });
});`;

/** The page may load files from this server only. */
const POLICY = "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; frame-ancestors 'none'";

/** The OpenAPI document of all APIs, and Swagger UI. All files are embedded in the executable. */
export function swaggerRoutes(router: Router, routes: Routes): void {
  let document: string | undefined;
  const files = new Map<string, (version: string) => Response>([
    ["", () => file(PAGE, "text/html; charset=utf-8")],
    ["ui.js", () => file(Bun.file(bundlePath), "text/javascript; charset=utf-8")],
    ["ui.css", () => file(Bun.file(stylePath), "text/css; charset=utf-8")],
    ["start.js", () => file(START, "text/javascript; charset=utf-8")],
    [
      "json",
      (version) =>
        file(
          (document ??= JSON.stringify(require("../describe-api.ts").describeApi(routes.elysia(), version))),
          "application/json",
        ),
    ],
  ]);
  const serve: Handle = ({ version }, { url, rawName }) => {
    const found = files.get(rawName);
    if (found === undefined) throw noRoute(url.pathname);
    return found(version);
  };
  for (const path of ["/swagger", "/swagger/", "/swagger/:file"]) router.get(path, serve, PUBLIC);
}

/** The files say nothing about this cluster, and a browser that opens the page has no token to send. */
const PUBLIC: RouteOptions = {
  needs: "open",
  skipsDetour: true,
  isHidden: true,
  summary: "",
  responses: { 200: {} },
  query: "any",
};

function file(body: string | Blob, type: string): Response {
  return new Response(body, {
    headers: { "Content-Type": type, "Content-Security-Policy": POLICY, "X-Content-Type-Options": "nosniff" },
  });
}
