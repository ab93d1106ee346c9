import { IS_AOT } from "../base/index.ts";

/** The build delays JIT compilation, which would slow down short commands. Longer ones enable it after this time. */
const JIT_DELAY_MS = 1000;

export function enableJitLater(): void {
  if (!IS_AOT) setTimeout(() => Bun.unsafe.setJITPolicy(1), JIT_DELAY_MS).unref();
}
