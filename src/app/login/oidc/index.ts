export { finishCodeFlow, startCodeFlow } from "./code-flow.ts";
export { pollDeviceFlow, startDeviceFlow } from "./device-flow.ts";
