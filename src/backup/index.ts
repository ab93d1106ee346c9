export { MemoryStore } from "./store/memory-store.ts";
export * from "./store/object-store.ts";
