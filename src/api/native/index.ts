export { REGISTRATION_BODY } from "./bodies/request-schemas.ts";
export { readRegistration } from "./bodies/service-body.ts";
export { nativeApi } from "./native-api.ts";
export { withOwnFindings } from "./insight/security.ts";
