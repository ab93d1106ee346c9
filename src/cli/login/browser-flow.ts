import { messageOf } from "../../base/index.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { openBrowser, webUrlOf } from "./open-browser.ts";

const CALLBACK_PATH = "/oidc/callback";
/** As long as the servers accept the callback. */
const WAIT_MINUTES = 10;

/** A sign-in by browser, through either API. */
export interface BrowserFlow<Token> {
  /** HOST:PORT; undefined: Consul's default. */
  readonly callbackAddress: string | undefined;
  /** The flag that sets `callbackAddress`, for messages. */
  readonly callbackFlag: string;
  readonly opensBrowser: boolean;
  /** Returns the provider's URL. */
  readonly start: (redirectUri: string, clientNonce: string) => Promise<unknown>;
  /** Gets the query with which the provider redirected the browser. */
  readonly finish: (response: URLSearchParams, clientNonce: string) => Promise<Token>;
}

/** Sends the user to the provider, and receives its redirect on a loopback port (RFC 8252). @throws CommandFailed, UsageError */
export async function signInByBrowser<Token>(flow: BrowserFlow<Token>): Promise<Token> {
  const clientNonce = crypto.randomUUID();
  const outcome = Promise.withResolvers<Token>();
  let expectedState: string | null = null;
  const listener = listen(flow, async ({ searchParams }) => {
    // Any web page can make the browser call this port. That must not end the login.
    if (expectedState === null || searchParams.get("state") !== expectedState)
      return page(400, "This is not the login that the command is waiting for.");
    expectedState = null;
    const token = flow.finish(searchParams, clientNonce);
    outcome.resolve(token);
    return token.then(
      () => page(200, "You are logged in to Konsul. Close this page and return to the terminal."),
      (cause: unknown) => page(403, `The login failed: ${messageOf(cause)}`),
    );
  });
  const timer = setTimeout(() => {
    outcome.reject(new CommandFailed(`The sign-in was not completed within ${WAIT_MINUTES} minutes: log in again`));
  }, WAIT_MINUTES * 60_000);
  try {
    const url = webUrlOf(await flow.start(listener.redirectUri, clientNonce));
    expectedState = url.searchParams.get("state");
    const isOpened = flow.opensBrowser && openBrowser(url);
    const advice = isOpened ? "Sign in with your browser. If it has not opened, go to" : "To sign in, open";
    say.info(`${advice}\n\n  ${url.href}\n\nWithout a browser on this host, use konsul login --device`);
    return await outcome.promise;
  } finally {
    clearTimeout(timer);
    await listener.stop();
  }
}

interface Listener {
  readonly redirectUri: string;
  readonly stop: () => Promise<void>;
}

function listen(
  { callbackAddress = "localhost:8550", callbackFlag }: Pick<BrowserFlow<unknown>, "callbackAddress" | "callbackFlag">,
  handle: (url: URL) => Promise<Response>,
): Listener {
  const [, host, digits] = /^(localhost|127\.0\.0\.1|\[::1\]):(\d{1,5})$/.exec(callbackAddress) ?? [];
  if (host === undefined || Number(digits) > 65_535)
    throw new UsageError(
      `${callbackFlag} must be localhost:PORT, 127.0.0.1:PORT or [::1]:PORT: it is "${callbackAddress}"`,
    );
  const fetch = async (request: Request): Promise<Response> => {
    const url = URL.parse(request.url);
    return url?.pathname === CALLBACK_PATH && request.method === "GET" ? handle(url) : page(404, "Not found.");
  };
  const servers: Bun.Server<undefined>[] = [];
  let port = Number(digits);
  // A browser may resolve localhost to either address.
  for (const hostname of host === "localhost" ? ["127.0.0.1", "::1"] : [host.replaceAll(/[[\]]/g, "")]) {
    try {
      servers.push(Bun.serve({ hostname, port, fetch, idleTimeout: 0, development: false, reusePort: false }));
      port = servers[0]?.port ?? port;
    } catch (cause) {
      // A host without IPv6.
      if (servers.length > 0) continue;
      throw new CommandFailed(
        `Cannot listen on ${callbackAddress} for the provider's redirect: ${messageOf(cause)} Choose another port with ${callbackFlag}`,
      );
    }
  }
  return { redirectUri: `http://${host}:${port}${CALLBACK_PATH}`, stop: async () => stop(servers) };
}

/** Lets the last page reach the browser, but does not wait for the connections that a browser opens in advance. */
async function stop(servers: readonly Bun.Server<undefined>[]): Promise<void> {
  await Promise.race([Promise.all(servers.map(async (server) => server.stop())), Bun.sleep(1000)]);
  await Promise.all(servers.map(async (server) => server.stop(true)));
}

/** Plain text, because messages quote the provider. */
function page(status: number, text: string): Response {
  const headers = {
    "Content-Type": "text/plain; charset=utf-8",
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
    Connection: "close",
  };
  return new Response(`${text}\n`, { status, headers });
}
