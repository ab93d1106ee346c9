import { list, nullable, number, object, text } from "./decode.ts";
import { requestJson } from "./request.ts";

const USAGE = object({
  applications: list(
    object({
      name: text,
      host: nullable(text),
      requests_per_second: number,
      written_bytes_per_second: number,
      added_bytes: number,
      watches: number,
      rejected: number,
    }),
  ),
  missing: list(object({ server: text })),
});

export async function readBusiest(signal: AbortSignal): Promise<ReturnType<typeof USAGE>> {
  return requestJson("/cluster/usage?limit=5", USAGE, { signal });
}
