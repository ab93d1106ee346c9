import { forwardToServer, type ForwardOptions } from "./forward.ts";

/** Asks a server for the names of the datacenters. While none responds, it returns the last ones. */
export function datacenterNames(options: ForwardOptions): () => Promise<readonly string[]> {
  let names: readonly string[] = [];
  let asking: Promise<readonly string[]> | undefined;
  const ask = async (): Promise<readonly string[]> => {
    const request = new Request("http://agent/v1/catalog/datacenters");
    const outcome = await forwardToServer(options, request, { headers: [], effect: "read", isPolled: true });
    const body: unknown = outcome.kind === "answer" ? await outcome.response.json().catch(() => undefined) : undefined;
    if (Array.isArray(body)) names = body.map(String);
    return names;
  };
  return async () => (asking ??= ask().finally(() => (asking = undefined)));
}
