// Prints the OpenAPI document that an agent serves at /swagger/json: bun scripts/openapi.ts
import { join } from "node:path";
import { CONSUL_API } from "../src/api/consul/index.ts";
import type { Routes } from "../src/api/http/index.ts";
import { describeApi } from "../src/api/native/describe-api.ts";
import { nativeApi } from "../src/api/native/index.ts";
import { versionOf } from "./executable.ts";

/** The document of an agent with ACLs. Without them, /metrics needs no token. */
export function openApiDocument(version: string): string {
  const described: Routes["described"][number][] = [];
  for (const api of [nativeApi({ isMetricsPublic: false, hasSwagger: true, hasUi: true }), CONSUL_API]) {
    const add: Routes["add"] = (method, path, _, route) => {
      if (route !== undefined) described.push({ method, path, described: route });
    };
    api.addRoutes({ add, described });
  }
  return `${JSON.stringify(describeApi({ described }, version), undefined, 2)}\n`;
}

if (import.meta.main) await Bun.write(Bun.stdout, openApiDocument(versionOf(join(import.meta.dir, ".."))));
