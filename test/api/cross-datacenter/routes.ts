import { apisOf } from "../../../src/agent/compose-http.ts";
import { loadConfig } from "../../../src/config/index.ts";

const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "", text: '{"etcd.port": 2379}' } });

/** Every route of every API. */
export const ROUTES: { method: string; path: string; endpoint: any }[] = [];
for (const api of apisOf(config.value))
  api.addRoutes({ add: (method, path, endpoint) => ROUTES.push({ method, path, endpoint }) });
