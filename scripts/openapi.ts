// Prints the OpenAPI document that an agent serves at /swagger/json: bun scripts/openapi.ts
import { join } from "node:path";
import { CONSUL_API } from "../src/api/consul/index.ts";
import { nativeApi } from "../src/api/native/index.ts";
import { documentOf } from "../src/api/native/testing/paths.ts";
import { versionOf } from "./executable.ts";

/** The document of an agent with ACLs. Without them, /metrics needs no token. */
export function openApiDocument(version: string): string {
  const apis = [nativeApi({ isMetricsPublic: false, hasSwagger: true, hasUi: true }), CONSUL_API];
  return `${JSON.stringify(documentOf(apis, version), undefined, 2)}\n`;
}

if (import.meta.main) await Bun.write(Bun.stdout, openApiDocument(versionOf(join(import.meta.dir, ".."))));
