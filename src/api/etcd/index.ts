export { etcdApi } from "./api.ts";
export { startEtcdServer } from "./server.ts";
