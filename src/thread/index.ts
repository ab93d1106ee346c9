export { Thread } from "./thread.ts";
