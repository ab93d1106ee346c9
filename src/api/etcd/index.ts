export { etcdApi } from "./api.ts";
export { startEtcdServer } from "./server.ts";
export { grpcClient, type GrpcClient } from "./grpc-client.ts";
