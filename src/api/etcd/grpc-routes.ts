import { METHODS } from "./methods.ts";
import { STREAMS } from "./streams.ts";

/** Where the application serves a call. */
export interface GrpcRoute {
  readonly url: string;
  readonly isStream: boolean;
  /** It may last indefinitely. */
  readonly waits: boolean;
}

const ORIGIN = "http://localhost";

const PACKAGES: Readonly<Record<string, string>> = {
  Lock: "v3lockpb",
  Election: "v3electionpb",
  Health: "grpc.health.v1",
};

const NAMED: readonly (readonly [name: string, route: GrpcRoute])[] = [
  ...METHODS.map(
    ({ name, paths, waits }) =>
      [name, { url: `${ORIGIN}/v3/${paths[0]}`, isStream: false, waits: waits === true }] as const,
  ),
  ...STREAMS.map(({ name, path }) => [name, { url: `${ORIGIN}/v3/${path}`, isStream: true, waits: true }] as const),
];

/** By the `:path` of gRPC, such as `/etcdserverpb.KV/Range`. */
export const GRPC_ROUTES: ReadonlyMap<string, GrpcRoute> = new Map(
  NAMED.flatMap(([name, route]) =>
    ["etcdserverpb", PACKAGES[name.slice(0, name.indexOf("/"))] ?? "etcdserverpb"].map(
      (inPackage) => [`/${inPackage}.${name}`, route] as const,
    ),
  ),
);

/** The paths in JSON of the calls that may last indefinitely. */
export const WAITING_PATHS: ReadonlySet<string> = new Set(
  NAMED.flatMap(([, { url, waits }]) => (waits ? [url.slice(ORIGIN.length)] : [])),
);
