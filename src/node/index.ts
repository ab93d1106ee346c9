export * from "./node-types.ts";
export * from "./options.ts";
export * from "./ports.ts";
export { openRaftNode } from "./raft-node.ts";
export { memberFields, spareVoters, type Member, type MembershipChange } from "../raft/index.ts";
export { recover } from "./boot.ts";
