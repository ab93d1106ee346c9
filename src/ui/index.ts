import { bundleUi } from "./bundle.ts";

/** The build sets both. It can drop the call of `bundleUi` only for a condition on the string. */
declare const KONSUL_UI_FILES: ReturnType<typeof bundleUi>;
declare const KONSUL_VERSION: string | undefined;

const BUNDLED = typeof KONSUL_VERSION === "string" ? KONSUL_UI_FILES : bundleUi();
const FILES: ReadonlyMap<string, Uint8Array<ArrayBuffer>> = new Map(
  Object.entries(BUNDLED).map(([name, text]) => [name, Uint8Array.from(Buffer.from(text, "base64"))]),
);
const PAGE = "page.html";

/** Forbids inline and third-party content, and turning text into markup or scripts. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self' data:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join("; ");

const TYPES: Readonly<Record<string, string>> = {
  css: "text/css; charset=utf-8",
  html: "text/html; charset=utf-8",
  js: "text/javascript; charset=utf-8",
};

/** Serves a path below `/ui/`. A path that names no file gets the HTML page, which routes in the browser. */
export function uiResponse(
  request: { readonly method: string; readonly headers: Pick<Headers, "get"> },
  pathname: string,
): Response {
  if (request.method !== "GET" && request.method !== "HEAD")
    return new Response(null, { status: 405, headers: { Allow: "GET, HEAD" } });
  const name = pathname.slice("/ui/".length);
  const file = FILES.get(name);
  if (file === undefined && /\.(css|js)$/.test(name)) return new Response("File not found", { status: 404 });
  const isPage = file === undefined || name === PAGE;
  const bytes = file ?? FILES.get(PAGE) ?? new Uint8Array(0);
  const isCompressed = /\bgzip\b/.test(request.headers.get("accept-encoding") ?? "");
  return new Response(isCompressed ? bytes : Bun.gunzipSync(bytes), {
    headers: {
      "Content-Type": TYPES[isPage ? "html" : (name.split(".").at(-1) ?? "")] ?? "application/octet-stream",
      // All other files have a content hash in their name.
      "Cache-Control": isPage ? "no-cache" : "max-age=31536000, immutable",
      "Content-Security-Policy": POLICY,
      "Cross-Origin-Opener-Policy": "same-origin",
      "Referrer-Policy": "no-referrer",
      Vary: "Accept-Encoding",
      "X-Content-Type-Options": "nosniff",
      ...(isCompressed ? { "Content-Encoding": "gzip" } : {}),
    },
  });
}
