import { Metrics } from "../../../telemetry/index.ts";
import { RequestMetrics, RouteTable } from "../../http/index.ts";
import { describeApi } from "../describe-api.ts";
import { nativeApi } from "../native-api.ts";

/** The operations of the native API's document by path, for tests that go through all of them. No agent has to run. */
export const PATHS: Readonly<Record<string, object>> = describedPaths();

function describedPaths(): Readonly<Record<string, object>> {
  const api = nativeApi({ isMetricsPublic: false, hasSwagger: false, hasUi: false });
  const table = new RouteTable([api], new RequestMetrics(new Metrics()));
  const { paths }: { readonly paths: Readonly<Record<string, object>> } = Object(describeApi(table, "0"));
  return paths;
}
