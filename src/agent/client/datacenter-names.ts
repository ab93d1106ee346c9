import { forwardToServer, type ForwardOptions } from "./forward.ts";

type Names = readonly string[] | undefined;

/** Asks a server for the names of the datacenters. While none responds, it returns the last ones, if any. */
export function datacenterNames(options: ForwardOptions): () => Promise<Names> {
  let names: Names;
  let asking: Promise<Names> | undefined;
  const ask = async (): Promise<Names> => {
    const request = new Request("http://agent/v1/catalog/datacenters");
    const outcome = await forwardToServer(options, request, { headers: [], effect: "read", isPolled: true });
    const body: unknown = outcome.kind === "answer" ? await outcome.response.json().catch(() => undefined) : undefined;
    if (Array.isArray(body)) names = body.map(String);
    return names;
  };
  return async () => (asking ??= ask().finally(() => (asking = undefined)));
}
