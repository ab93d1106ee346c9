import { codeOf, messageOf } from "../../../base/index.ts";
import type { S3Credentials } from "../../../config/index.ts";
import type { StoreErrorKind, StoreOperation } from "../object-store.ts";
import { rootOf, textOf } from "./s3-xml.ts";

export interface S3Response {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Uint8Array;
}

/** Why one request failed. */
export interface Failure {
  readonly kind: StoreErrorKind;
  readonly why: string;
  /** The same request may succeed a moment later. */
  readonly isTransient?: boolean;
  /** The service expects this region in the signature. */
  readonly region?: string;
  /** The service's time, if it rejects ours. */
  readonly serverTime?: number;
}

export interface Sent {
  readonly operation: StoreOperation;
  readonly origin: string;
  readonly bucket: string;
  readonly region: string;
  readonly credentials: S3Credentials;
}

/** The usual causes of a denial. Only the service knows the real one. */
const DENIAL_CAUSES: Readonly<Record<StoreOperation, string>> = {
  put: "a missing permission s3:PutObject or kms:GenerateDataKey, or a policy that requires backup.s3.server_side_encryption",
  get: "a missing permission s3:GetObject or kms:Decrypt",
  list: "a missing permission s3:ListBucket, or wrong credentials",
  delete: "a missing permission s3:DeleteObject",
};

const WRONG_CREDENTIALS =
  /^(?:InvalidAccessKeyId|SignatureDoesNotMatch|ExpiredToken|InvalidToken(?:Id)?|TokenRefreshRequired|InvalidSecurity)$/;
const WRONG_REGION = /^(?:AuthorizationHeaderMalformed|IllegalLocationConstraintException|InvalidRegion)$/;
/** These come with 400, or with the 200 of a multipart upload. */
const TRANSIENT = /^(?:InternalError|SlowDown|ServiceUnavailable|RequestTimeout|BadDigest|IncompleteBody)$/;
/** AWS names the role, the resource and the policy by their ARNs, and ends with the cause. */
const QUOTED_LENGTH_MAX = 4096;

/** Explains a response that is not the expected one. */
export function failureOf({ status, headers, body }: S3Response, sent: Sent): Failure {
  const error = rootOf(body, "Error");
  const code = textOf(error, "Code") ?? "";
  const said = code === "" ? `HTTP ${status}` : quoted(`${code}: ${textOf(error, "Message") ?? status}`, sent);
  const isRedirect = status >= 300 && status < 400;
  const region = headers.get("x-amz-bucket-region") ?? textOf(error, "Region") ?? "";
  if ((isRedirect || WRONG_REGION.test(code)) && /^[\w-]{1,64}$/.test(region) && region !== sent.region)
    return { kind: "other", region, why: `the bucket is in ${region}, not ${sent.region}. Set backup.s3.region` };
  if (isRedirect)
    return { kind: "other", why: `${sent.origin} redirects (${said}). Set backup.s3.endpoint to the service itself` };
  if (code === "RequestTimeTooSkewed") {
    const serverTime = Date.parse(headers.get("date") ?? "");
    const why = `the clocks of this host and of ${sent.origin} differ too much (${said})`;
    return { kind: "other", why, ...(Number.isNaN(serverTime) ? {} : { serverTime }) };
  }
  if (code === "NoSuchBucket")
    return { kind: "no-bucket", why: `the bucket ${sent.bucket} does not exist at ${sent.origin}` };
  if (code === "NoSuchKey" && sent.operation === "get") return { kind: "not-found", why: "it does not exist" };
  if (WRONG_CREDENTIALS.test(code) || (status === 401 && code !== ""))
    return { kind: "credentials", why: `${sent.origin} rejects the credentials (${said})` };
  if (status === 403 && code !== "")
    return { kind: "denied", why: `access is denied (${said}). The cause may be ${DENIAL_CAUSES[sent.operation]}` };
  if (TRANSIENT.test(code) || status === 408 || status === 429 || (status >= 500 && status !== 501))
    return { kind: "unreachable", isTransient: true, why: `${sent.origin} is unavailable (${said})` };
  if (code !== "") return { kind: "other", why: `${sent.origin} rejects the request (${said})` };
  return { kind: "other", why: `${sent.origin} does not respond as S3 does (${said}). Check backup.s3.endpoint` };
}

/** Explains why there is no complete response. */
export function connectionFailureOf(cause: unknown, sent: Sent): Failure {
  const code = codeOf(cause);
  const said = quoted(code === "" ? messageOf(cause) : code, sent);
  if (/CERT|SIGNATURE|ISSUER/.test(code)) {
    const why = `the certificate of ${sent.origin} is not trusted (${said}). Check backup.s3.ca_file and the host name`;
    return { kind: "tls", why };
  }
  if (/TLS|SSL|EPROTO/.test(code)) return { kind: "tls", why: `TLS with ${sent.origin} failed (${said})` };
  return { kind: "unreachable", isTransient: true, why: `the connection to ${sent.origin} failed (${said})` };
}

/** Text of another program, which may repeat the request, as one line. */
function quoted(text: string, { credentials: { secretAccessKey, sessionToken } }: Sent): string {
  const safe = text.replaceAll(sessionToken ?? secretAccessKey, "(secret)").replaceAll(secretAccessKey, "(secret)");
  return safe.slice(0, QUOTED_LENGTH_MAX).replaceAll(/\p{Cc}+/gu, " ");
}
