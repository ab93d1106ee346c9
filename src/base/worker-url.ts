import { IS_AOT } from "./build-info.ts";

/**
 * The URL of a Worker's code. `from` is `import.meta.url` of the caller, and `path` names the Worker below `src`. In the
 * default executable every module reports the root of the bundle, where Workers have such paths. The executable that is
 * compiled ahead of time keeps the layout of the source.
 */
export function workerUrl(path: string, from: string): URL {
  if (!IS_AOT && from.includes("$bunfs")) return new URL(`./${path}.js`, from);
  return new URL(`../${path}.ts`, import.meta.url);
}
