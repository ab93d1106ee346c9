import { EMPTY_BYTES, format, type LogIndex } from "../../../base/index.ts";
import type { Replica } from "../../../replica/index.ts";
import type { Peers } from "../peers.ts";

const METHOD = "erased";
const RESPONSE_MS_MAX = 3000;
/** An empty response comes from a release that does not know the call. */
const CONFIRMED = Uint8Array.of(1);

const requestFormat = format.versioned(1, "a request to confirm an erasure", format.record({ index: format.u53 }));

/**
 * Serves the other servers' requests. The returned function waits until they have applied the erasure at an index, and
 * returns the IDs of those that did not confirm it.
 */
export function confirmErasures(
  replica: Replica,
  peers: Peers | undefined,
): (index: LogIndex) => Promise<readonly string[]> {
  if (peers === undefined) return async () => [];
  const confirm = async (body: Uint8Array): Promise<Uint8Array> => {
    const { index } = format.decode(requestFormat, body);
    return (await replica.prepareRead({ isConsistent: false, minIndex: index })) === undefined
      ? CONFIRMED
      : EMPTY_BYTES;
  };
  peers.serve(METHOD, ({ body }, answer) => void confirm(body).then(answer, () => answer(EMPTY_BYTES)));
  return async (index) => {
    const { core, self } = replica.status();
    const request = { method: METHOD, body: format.encode(requestFormat, { index }), timeoutMs: RESPONSE_MS_MAX };
    const others = [...core.membership.members].filter(([key]) => key !== self);
    const unconfirmed = others.map(
      async ([key, { id }]) =>
        new Promise<readonly string[]>((resolve) => {
          peers.transport.call(key, request, (outcome) =>
            resolve(outcome.kind === "answer" && outcome.body.length > 0 ? [] : [id]),
          );
        }),
    );
    return (await Promise.all(unconfirmed)).flat();
  };
}
