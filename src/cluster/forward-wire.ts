import { format } from "../base/index.ts";

const { bytes, list, pair, record, text, u32, u8, versioned, where, whole } = format;

const headers = list(pair(text(), text()), 64, u8);
export type HeaderList = format.ValueOf<typeof headers>;

/** A client's HTTP request, as a server forwards it to another one. */
export const forwardedRequestFormat = versioned(
  1,
  "a forwarded request",
  whole(
    record({
      method: text(),
      /** Path with its query, percent-encoded as the client sent it. */
      path: text(),
      headers,
      body: bytes(),
    }),
  ),
);
export type ForwardedRequest = format.ValueOf<typeof forwardedRequestFormat>;

const status = where(u32, "The status of an answer must be from 200 to 599", (code) => code >= 200 && code <= 599);

export const forwardedResponseFormat = versioned(
  1,
  "the answer to a forwarded request",
  whole(record({ status, headers, body: bytes() })),
);
export type ForwardedResponse = format.ValueOf<typeof forwardedResponseFormat>;

/** The outcome of a forwarded request. `lost`: the other server may have executed it. */
export type ForwardOutcome =
  | { readonly kind: "answer"; readonly answer: ForwardedResponse }
  | { readonly kind: "not-sent"; readonly reason: string }
  | { readonly kind: "lost"; readonly reason: string };
