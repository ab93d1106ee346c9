import type { SoakCluster } from "./cluster.ts";

/** Requests to each node. After about this many, a process's heap and compiled code have their final size. */
const REQUESTS = 150_000;
const CLIENTS = 8;
const KEYS = 1000;

/**
 * A process's memory grows with its work, not with time. Without a warm-up it would still be growing at the first
 * measurement.
 */
export async function warmUp(cluster: SoakCluster, isOver: () => boolean): Promise<void> {
  await Promise.all(cluster.urls.map(async (url) => warmUpNode(url, isOver)));
}

async function warmUpNode(url: string, isOver: () => boolean): Promise<void> {
  let left = REQUESTS;
  const client = async (): Promise<void> => {
    while (left > 0 && !isOver()) {
      left -= 1;
      const path = left % 8 === 1 ? "/kv/?prefix=warm/&limit=20" : `/kv/warm/${left % KEYS}`;
      const init = left % 4 === 0 ? { method: "PUT", body: "v".repeat(100) } : {};
      // The answer does not matter here.
      await fetch(`${url}${path}`, init)
        .then(async (answer) => answer.arrayBuffer())
        .catch(() => undefined);
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
}
