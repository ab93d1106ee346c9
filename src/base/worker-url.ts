/**
 * The URL of a Worker's code. `from` is `import.meta.url` of the caller, and `path` names the Worker below `src`. In the
 * compiled executable every module reports the root of the bundle, where Workers have such paths.
 */
export function workerUrl(path: string, from: string): URL {
  return from.includes("$bunfs") ? new URL(`./${path}.js`, from) : new URL(`../${path}.ts`, import.meta.url);
}
