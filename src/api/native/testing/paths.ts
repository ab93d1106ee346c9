import { Metrics } from "../../../telemetry/index.ts";
import { RequestMetrics, RouteTable, type Api } from "../../http/index.ts";
import { describeApi } from "../describe-api.ts";
import { nativeApi } from "../native-api.ts";

/** The operations of the native API's document by path, for tests that go through all of them. No agent has to run. */
export const PATHS: Readonly<Record<string, object>> = describedPaths();

/** The OpenAPI document of these APIs. */
export function documentOf(apis: readonly Api[], version: string): object {
  const table = new RouteTable(apis, new RequestMetrics(new Metrics()), () => new Response(null, { status: 503 }));
  return describeApi(table.elysia(), version);
}

function describedPaths(): Readonly<Record<string, object>> {
  const api = nativeApi({ isMetricsPublic: false, hasSwagger: false, hasUi: false });
  const { paths }: { readonly paths: Readonly<Record<string, object>> } = Object(documentOf([api], "0"));
  return paths;
}
