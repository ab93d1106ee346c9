import { atLeader as forward } from "../../app/index.ts";
import type { ForwardedResponse } from "../../cluster/index.ts";
import { frame, GRPC, takeMessages } from "./body.ts";
import type { Call } from "./call.ts";
import { CODE, EtcdError, type Code } from "./errors.ts";
import type { GivenOf, Message, ValueOf } from "./message.ts";
import { decode, encode } from "./protobuf.ts";

interface AskedLeader<QV, QG, RV, RG> {
  /** Below `/v3/`. */
  readonly path: string;
  readonly request: Message<QV, QG>;
  readonly response: Message<RV, RG>;
  readonly given: GivenOf<Message<QV, QG>>;
}

/** Answers here if this server leads. Otherwise it hands the request to the leader: only it knows the renewals of leases. */
export async function atLeader<QV, QG, RV, RG>(
  call: Call,
  { path, request, response, given }: AskedLeader<QV, QG, RV, RG>,
  answer: () => Promise<GivenOf<Message<RV, RG>>>,
): Promise<GivenOf<Message<RV, RG>> | ValueOf<Message<RV, RG>>> {
  return forward<GivenOf<Message<RV, RG>> | ValueOf<Message<RV, RG>>>(call.context, call.incoming, {
    here: answer,
    // The leader gets gRPC, whichever format the client uses.
    request: () => ({ path: `/v3/${path}`, headers: { "content-type": GRPC }, body: frame(encode(request, given)) }),
    isNotLeader: (theirs) => statusOf(theirs).text === "etcdserver: no leader",
    read: (theirs) => {
      const { code, text } = statusOf(theirs);
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the leader sends the codes of this program
      if (code !== CODE.ok) throw new EtcdError(code as Code, text);
      const [message = new Uint8Array()] = takeMessages(theirs.body).messages;
      return decode(response, message);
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
