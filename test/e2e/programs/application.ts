import { stopAtCleanUp } from "../agent-process.ts";

/** An instance of the recipes' application. It goes on serving after any fault, so only Konsul keeps callers away. */
export function startApplication(name: string, addresses: readonly string[]) {
  const application = { isHealthy: true, scrapeCount: 0 };
  const fetch = ({ url }: Request) => {
    const { pathname } = new URL(url);
    if (pathname === "/health") return new Response("", { status: application.isHealthy ? 200 : 500 });
    if (pathname !== "/metrics") return new Response(name);
    application.scrapeCount += 1;
    return new Response("requests_total 1\n");
  };
  const servers = addresses.map((hostname) => Bun.serve({ hostname, port: 8080, fetch }));
  for (const server of servers) stopAtCleanUp(() => void server.stop(true));
  return application;
}
