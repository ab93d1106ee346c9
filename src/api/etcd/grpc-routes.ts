import type { Http2Stream } from "../../http2/index.ts";
import { MESSAGE_BYTES_MAX, SMALL_MESSAGE_BYTES_MAX } from "./body.ts";
import { METHODS } from "./methods.ts";
import { STREAMS } from "./streams.ts";

/** Where the application serves a call. */
export interface GrpcRoute {
  readonly url: string;
  readonly isStream: boolean;
  readonly isRead: boolean;
  /** It may last indefinitely. */
  readonly waits: boolean;
  readonly kind: Http2Stream["kind"];
  readonly messageBytesMax: number;
}

const ORIGIN = "http://localhost";

const PACKAGES: Readonly<Record<string, string>> = {
  Lock: "v3lockpb",
  Election: "v3electionpb",
  Health: "grpc.health.v1",
};

const ROUTES: readonly { readonly name: string; readonly paths: readonly string[]; readonly route: GrpcRoute }[] = [
  ...METHODS.map(({ name, paths, waits, effect, needs }) => ({
    name,
    paths,
    route: {
      url: `${ORIGIN}/v3/${paths[0]}`,
      isStream: false,
      isRead: effect === "read",
      waits: waits === true,
      kind: "call" as const,
      messageBytesMax: needs === undefined ? SMALL_MESSAGE_BYTES_MAX : MESSAGE_BYTES_MAX,
    },
  })),
  ...STREAMS.map(({ name, path, effect, needs }) => ({
    name,
    paths: [path],
    route: {
      url: `${ORIGIN}/v3/${path}`,
      isStream: true,
      isRead: effect === "read",
      waits: true,
      // Anybody can open it, so it must not keep others out.
      kind: needs === undefined ? ("expendable" as const) : ("open-ended" as const),
      messageBytesMax: SMALL_MESSAGE_BYTES_MAX,
    },
  })),
];

/** By the `:path` of gRPC, such as `/etcdserverpb.KV/Range`. */
export const GRPC_ROUTES: ReadonlyMap<string, GrpcRoute> = new Map(
  ROUTES.flatMap(({ name, route }) =>
    ["etcdserverpb", PACKAGES[name.slice(0, name.indexOf("/"))] ?? "etcdserverpb"].map(
      (inPackage) => [`/${inPackage}.${name}`, route] as const,
    ),
  ),
);

/** By the path in JSON, such as `/v3/kv/range`. */
export const JSON_ROUTES: ReadonlyMap<string, GrpcRoute> = new Map(
  ROUTES.flatMap(({ paths, route }) => paths.map((path) => [`/v3/${path}`, route] as const)),
);
