/** Makes the runtime's allocator keep freed memory for 10 s, like the settings of the systemd unit and the image. */
export const ALLOCATOR: Readonly<Record<string, string>> = {
  MIMALLOC_PURGE_DELAY: "10000",
  MIMALLOC_PURGE_HOLES: "0",
};

/**
 * The environment of every measured server. Each start must pass it on explicitly: otherwise a child gets the
 * environment with which this process began, without later changes.
 */
export const SERVER_ENVIRONMENT: Readonly<Record<string, string | undefined>> = { ...process.env, ...ALLOCATOR };

/** Without a collector and a concurrent compiler, counts of objects and instructions repeat. */
export const STEADY = {
  BUN_JSC_useGC: "0",
  BUN_JSC_useFTLJIT: "0",
  BUN_JSC_useConcurrentJIT: "0",
  BUN_GC_TIMER_DISABLE: "1",
};
