export { etcdApi } from "./api.ts";
export { certificateUsers } from "./authentication.ts";
export type { GrpcClient } from "./grpc-client.ts";

// Every server of a cluster loads this module for forwarded calls. Only these two need the runtime's network modules.
declare function require(name: "./server.ts"): typeof import("./server.ts");
declare function require(name: "./grpc-client.ts"): typeof import("./grpc-client.ts");

export const startEtcdServer: typeof import("./server.ts").startEtcdServer = (...parameters) =>
  require("./server.ts").startEtcdServer(...parameters);

export const storedUserOf: typeof import("./grpc-client.ts").storedUserOf = (value) =>
  require("./grpc-client.ts").storedUserOf(value);

export const grpcClient: typeof import("./grpc-client.ts").grpcClient = (...parameters) =>
  require("./grpc-client.ts").grpcClient(...parameters);
