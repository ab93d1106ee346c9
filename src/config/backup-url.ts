import { err, ok, type Result } from "../base/index.ts";

export type BackupLocation =
  /** `prefix` is empty or ends with a slash. */
  | { readonly kind: "s3"; readonly bucket: string; readonly prefix: string }
  | { readonly kind: "directory"; readonly path: string };

const FORMS = "must be s3://BUCKET/PREFIX or file:///DIRECTORY";

/** S3 allows 1,024 bytes for a whole name. */
const PREFIX_BYTES_MAX = 512;

/** The error completes "backup.url …", and does not repeat the URL, which may contain a password. */
export function parseBackupUrl(url: string): Result<BackupLocation, string> {
  const [, scheme = "", host = "", path = ""] = /^([a-z][a-z\d+]*):\/\/([^/]*)(.*)$/is.exec(url) ?? [];
  if (scheme === "") return err(url.startsWith("/") ? `${FORMS}: put file:// before the path` : FORMS);
  if (/^https?$/i.test(scheme)) return err(`${FORMS}: the address of the service belongs in backup.s3.endpoint`);
  if (/[?#]/.test(url)) return err("must not contain ? or #: options are settings below backup.s3");
  if (scheme.toLowerCase() === "file") return directoryAt(host, path);
  if (scheme.toLowerCase() !== "s3") return err(FORMS);
  // A secret key may contain slashes.
  if (/^s3:\/\/(?:[^/]*|[^/]*:.*)@/is.test(url))
    return err("must not contain credentials: set backup.s3.credentials_file or AWS_ACCESS_KEY_ID");
  return bucketAt(host, path);
}

function directoryAt(host: string, path: string): Result<BackupLocation, string> {
  if ((host !== "" && host !== "localhost") || path === "")
    return err("must have an absolute path, with three slashes: file:///DIRECTORY");
  try {
    return ok({ kind: "directory", path: decodeURIComponent(path).replace(/(?<=.)\/+$/, "") });
  } catch {
    return err("must have %25 for a percent sign");
  }
}

/** As in the AWS CLI, the prefix is taken literally. */
function bucketAt(bucket: string, path: string): Result<BackupLocation, string> {
  if (bucket.includes(":")) return err("must begin with the bucket: a host and port belong in backup.s3.endpoint");
  if (!/^[a-z\d][\w.-]{1,253}[a-z\d]$/i.test(bucket))
    return err("must begin with the name of a bucket: at least 3 letters, digits, dots and hyphens");
  const parts = path.split("/").filter((part) => part !== "");
  if (parts.some((part) => part === "." || part === "..")) return err("must not have . or .. in its prefix");
  const prefix = parts.map((part) => `${part}/`).join("");
  if (Buffer.byteLength(prefix) > PREFIX_BYTES_MAX)
    return err(`must have a prefix of at most ${PREFIX_BYTES_MAX} bytes`);
  return ok({ kind: "s3", bucket, prefix });
}

/** In the host of an endpoint, it asks for virtual-hosted-style requests. */
export const BUCKET_PLACEHOLDER = "{bucket}";

/** Completes "backup.s3.endpoint …", and does not repeat the URL either. */
export function endpointProblem(endpoint: string): string | undefined {
  if (/[@?#]/.test(endpoint)) return "must not contain credentials, ? or #";
  const url = /^https?:\/\//i.test(endpoint) ? URL.parse(endpoint.replace(BUCKET_PLACEHOLDER, "bucket")) : null;
  if (url === null || /[{}]/.test(url.host)) return "must be a URL such as https://minio.example.com:9000";
  return url.pathname === "/" ? undefined : "must have no path: the bucket and the prefix belong in backup.url";
}
