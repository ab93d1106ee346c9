import { readFailure, writeFailure } from "../../app/index.ts";
import { atLeader } from "./at-leader.ts";
import type { Call } from "./call.ts";
import { demandRenewalOf, HOLD_LEASES } from "./lease-permissions.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import * as M from "./messages.ts";
import type { Output } from "./output.ts";
import { encode } from "./protobuf.ts";

type Renewal = ValueOf<typeof M.LeaseIdMessage>;
type Response = GivenOf<typeof M.LeaseKeepAliveResponse>;
type Renewed = Omit<Response, "header">;

/** While so many renewals wait, the stream is not read. */
const BATCH_MAX = 4096;

/** The renewals of one stream. Those that arrive during a batch form the next one. Responses keep their order. */
export class KeepAliveStream {
  readonly #call: Call;
  readonly #out: Output<unknown, Response>;
  readonly #waiting: Renewal[] = [];
  #running: Promise<void> | undefined;
  #hasDemanded = false;

  constructor(call: Call, out: Output<unknown, Response>) {
    this.#call = call;
    this.#out = out;
  }

  take(renewal: Renewal): Promise<void> | undefined {
    this.#waiting.push(renewal);
    this.#running ??= this.#run().catch((cause: unknown) => this.#out.fail(cause));
    return this.#waiting.length >= BATCH_MAX ? this.#running : undefined;
  }

  /** Resolves when all renewals have their responses. */
  async finish(): Promise<void> {
    await this.#running;
  }

  async #run(): Promise<void> {
    const call = this.#call;
    // Lets the stream take all messages that have arrived.
    await new Promise<void>((resolve) => {
      call.context.clock.defer(resolve);
    });
    while (this.#waiting.length > 0 && !this.#out.isEnded) {
      // The caller stores each demand, and a stream may last for months.
      if (this.#hasDemanded) call.caller.confirm();
      else await HOLD_LEASES(call.caller, call.context);
      this.#hasDemanded = true;
      const renewed = await renew(call, this.#waiting.splice(0));
      const header = encode(M.Header, call.header());
      this.#out.sendAll(renewed.map(({ ID = 0n, TTL = 0 }) => ({ header, ID, TTL })));
    }
    this.#running = undefined;
  }
}

/** TTL 0 tells the client that the lease is gone. */
async function renew(call: Call, requests: readonly Renewal[]): Promise<readonly Renewed[]> {
  const { leases, replica } = call.context;
  const forwarded = {
    path: "lease/keepalive",
    request: M.LeaseIdMessage,
    response: M.LeaseKeepAliveResponse,
    requests,
  };
  return atLeader(call, forwarded, async () => {
    const ids = requests.map(({ ID }) => String(ID));
    await demandRenewalOf(call, ids);
    const outcomes = await leases.renewAll(ids);
    return outcomes.map((outcome, at) => {
      if (outcome.kind === "failed") throw readFailure(outcome.failure);
      if (outcome.kind === "not-leading") throw writeFailure({ kind: "refused", refusal: replica.notLeaderRefusal() });
      return { ID: requests[at]?.ID ?? 0n, TTL: outcome.kind === "not-found" ? 0 : Math.ceil(outcome.ttlMs / 1000) };
    });
  });
}
