/** Without a collector and a concurrent compiler, counts of objects and instructions repeat. */
export const STEADY = {
  BUN_JSC_useGC: "0",
  BUN_JSC_useFTLJIT: "0",
  BUN_JSC_useConcurrentJIT: "0",
  BUN_GC_TIMER_DISABLE: "1",
};
