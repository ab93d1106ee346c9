export { readRegistration } from "./bodies/service-body.ts";
export { nativeApi } from "./native-api.ts";
