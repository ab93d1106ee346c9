export { CONSUL_API } from "./api.ts";
export { readArchive, type ArchiveSummary } from "./archive/read-archive.ts";
export { Pattern } from "./filter/pattern.ts";
export { ReceivedEvents } from "./received-events.ts";
export { readDeclaration, registrationProblem } from "./registry/read-declaration.ts";
export { registrationDenial } from "./registry/registration-denial.ts";
export { CONSUL_ROUTES } from "./routes.ts";
