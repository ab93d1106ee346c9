import { asDeclared } from "./reply.ts";

const BUN_REQUESTS_MAX = 256;

let heldCount = 0;

export function variable(name: string): string | undefined {
  try {
    return asDeclared<{ process?: { env: Record<string, string | undefined> } }>(globalThis).process?.env[name];
  } catch {
    // Deno without --allow-env.
    return undefined;
  }
}

/**
 * Counts a watch or a lock, each of which holds a request open, until the returned function is called. Bun queues the
 * requests of a process above its limit, so renewals would wait for a blocking query to end.
 */
export function holdRequest(onError: (error: Error) => void): () => void {
  heldCount += 1;
  const limit = "Bun" in globalThis ? Number(variable("BUN_CONFIG_MAX_HTTP_REQUESTS")) || BUN_REQUESTS_MAX : Infinity;
  if (heldCount === limit) {
    const effect = "other requests now wait for seconds, and locks can be lost";
    onError(
      new Error(
        `${limit} watches and locks use up Bun's limit of requests: ${effect}. Raise BUN_CONFIG_MAX_HTTP_REQUESTS`,
      ),
    );
  }
  return () => void (heldCount -= 1);
}
