/** Forwards requests to an agent, except those for which `instead` gives a response. */
export function proxyOf(agent: string, instead: (request: Request) => Response | Promise<Response> | undefined) {
  const forward = async (request: Request) => {
    const { pathname, search } = new URL(request.url);
    return instead(request) ?? fetch(new Request(agent + pathname + search, request), { decompress: false });
  };
  return Bun.serve({ hostname: "127.0.0.1", port: 0, idleTimeout: 0, fetch: forward, error: overloaded });
}

export function overloaded() {
  return Response.json({ error: "overloaded", message: "Too many requests" }, { status: 503 });
}
