import { atLeader as forward } from "../../app/index.ts";
import type { ForwardedResponse } from "../../cluster/index.ts";
import { frame, GRPC, takeMessages } from "./body.ts";
import type { Call } from "./call.ts";
import { CODE, EtcdError, type Code } from "./errors.ts";
import type { GivenOf, Message, ValueOf } from "./message.ts";
import { decode, encode } from "./protobuf.ts";

interface Forwarded<QV, QG, RV, RG> {
  /** Below `/v3/`. */
  readonly path: string;
  readonly request: Message<QV, QG>;
  readonly response: Message<RV, RG>;
  /** Several only for a stream. */
  readonly requests: readonly GivenOf<Message<QV, QG>>[];
}

type Responses<RV, RG> = readonly (GivenOf<Message<RV, RG>> | ValueOf<Message<RV, RG>>)[];

/** Runs `here` on the leader, which alone knows when leases were renewed. A follower forwards the requests. */
export async function atLeader<QV, QG, RV, RG>(
  call: Call,
  { path, request, response, requests }: Forwarded<QV, QG, RV, RG>,
  here: () => Promise<Responses<RV, RG>>,
): Promise<Responses<RV, RG>> {
  return forward(call.context, call.incoming, {
    here,
    // The leader gets gRPC, whichever format the client uses.
    request: () => ({
      path: `/v3/${path}`,
      headers: { "content-type": GRPC },
      body: Buffer.concat(requests.map((one) => frame(encode(request, one)))),
    }),
    isNotLeader: (theirs) => statusOf(theirs).text === "etcdserver: no leader",
    read: (theirs) => {
      const { code, text } = statusOf(theirs);
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the leader sends the codes of this program
      if (code !== CODE.ok) throw new EtcdError(code as Code, text);
      return takeMessages(theirs.body, Infinity).messages.map((message) => decode(response, message));
    },
    deadline: call.leaderDeadline(),
  });
}

function statusOf({ headers }: ForwardedResponse): { readonly code: number; readonly text: string } {
  const valueOf = (wanted: string): string | undefined => headers.find(([name]) => name === wanted)?.[1];
  return {
    code: Number(valueOf("grpc-status") ?? CODE.unimplemented),
    text: decodeURI(valueOf("grpc-message") ?? "the leader does not know this call: upgrade it"),
  };
}
