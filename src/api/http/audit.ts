import { AUDIT_HEADER, AuditTrail, Caller, type AccessDeps, type AuditNames } from "../../app/index.ts";
import type { Clock } from "../../base/index.ts";
import { apiOf, type Api } from "./api.ts";
import type { App } from "./app.ts";
import { isRead } from "./dispatch.ts";
import { isSignOfLife } from "./probe.ts";

/** A request that may have changed something, with the names of what it asked to change; or one that was denied. */
export interface AuditLine extends AuditNames {
  readonly time: string;
  /** The accessor id of the token; `anybody`: access control is off. */
  readonly actor: string;
  readonly address: string;
  readonly request_id: string;
  readonly method: string;
  /** With its query, in which names may stand. No secret is ever in it. */
  readonly path: string;
  readonly status: number;
}

export interface AuditDeps extends AccessDeps {
  readonly apis: readonly Api[];
  readonly clock: Clock;
  readonly write: (line: AuditLine) => void;
}

/** Parameters of the query that hold a secret. */
const SECRETS = ["token"];
/** Longer than any key in percent-encoding. */
const PATH_CHARACTERS_MAX = 4096;

/** Writes a line for each answered request that may have changed something, and for each denied one. */
export function audited(app: App, deps: AuditDeps): App {
  return {
    fetch: (request, clients) => {
      if (!isRead(request.method)) new AuditTrail().follow(request);
      const answer = app.fetch(request, clients);
      const note = (response: Response): Response => {
        const { status } = response;
        if (isRead(request.method) && status !== 401 && status !== 403) return response;
        const address = clients?.requestIP(request)?.address ?? "";
        const names = trailAfter(request, response)?.names();
        const line = lineOf(deps, request, response);
        if (line !== undefined) deps.write({ ...line, address, ...names });
        return response;
      };
      return answer instanceof Response ? note(answer) : answer.then(note);
    },
  };
}

/** For requests that another node has forwarded: tells it the names for its own audit line, if it asks for them. */
export function reportingNames(app: App): App {
  return {
    fetch: (request, clients) => {
      if (isRead(request.method) || !request.headers.has(AUDIT_HEADER)) return app.fetch(request, clients);
      new AuditTrail().follow(request);
      return Promise.resolve(app.fetch(request, clients)).then((response) => {
        const trail = trailAfter(request, response);
        if (trail !== undefined) response.headers.set(AUDIT_HEADER, trail.header());
        return response;
      });
    },
  };
}

/** With the names of the server to which the request was forwarded. */
function trailAfter(request: Request, { headers }: Response): AuditTrail | undefined {
  const [trail, reported] = [AuditTrail.of(request), headers.get(AUDIT_HEADER)];
  if (reported === null) return trail;
  headers.delete(AUDIT_HEADER);
  trail?.merge(reported);
  return trail;
}

function lineOf(
  deps: AuditDeps,
  request: Request,
  { status, headers }: Response,
): Omit<AuditLine, "address"> | undefined {
  if (!URL.canParse(request.url)) return undefined;
  const url = new URL(request.url);
  const { method } = request;
  if (isSignOfLife(url.pathname) && status < 400) return undefined;
  const secret = apiOf(deps.apis, url.pathname).secretOf(request, url);
  for (const name of SECRETS) if (url.searchParams.has(name)) url.searchParams.set(name, "-");
  return {
    time: new Date(deps.clock.wall()).toISOString(),
    actor: new Caller(deps, secret).actor,
    request_id: headers.get("x-request-id") ?? "",
    method,
    path: `${url.pathname}${url.search}`.slice(0, PATH_CHARACTERS_MAX),
    status,
  };
}
