import { EMPTY_BYTES } from "../../base/index.ts";
import { LightRequest } from "../http/index.ts";
import type { MessageReader } from "./grpc-messages.ts";

export type RequestFields = ConstructorParameters<typeof LightRequest>[1];

/** A request whose message is read only when the application asks for it, after it has screened the caller. */
export class UnreadRequest extends LightRequest {
  /** Claims room for the response to a read, before it is built. @throws EtcdError */
  readonly reserveResponse: (bytes: number) => void;
  readonly #reader: MessageReader;
  #message: Promise<Uint8Array<ArrayBuffer>> | undefined;

  constructor(url: string, headers: RequestFields, reader: MessageReader, reserveResponse: (bytes: number) => void) {
    super(url, headers, EMPTY_BYTES);
    this.#reader = reader;
    this.reserveResponse = reserveResponse;
  }

  override bytes(): Promise<Uint8Array<ArrayBuffer>> {
    return (this.#message ??= this.#reader.only());
  }
}
