import { err, ok, type Result } from "../base/index.ts";
import { readTextFile } from "./text-file.ts";

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

type Variables = Readonly<Record<string, string | undefined>>;

/**
 * Static credentials as they are now: from `file`, or from the environment if that is empty. The file has the format
 * of `~/.aws/credentials`, or sets the same variables. The error is a sentence that shows no value.
 */
export function readS3Credentials(file: string, environment: Variables): Result<S3Credentials, string> {
  if (file === "") {
    const remedy = "set it, or backup.s3.credentials_file, or backup.s3.credentials to aws";
    return credentialsIn(environment, (name) => `${name} is not set: ${remedy}`);
  }
  const text = readTextFile(file);
  const variables = text.ok ? variablesIn(text.value, file) : text;
  return variables.ok ? credentialsIn(variables.value, (name) => `${file} has no ${name.toLowerCase()}`) : variables;
}

function credentialsIn(variables: Variables, missing: (name: string) => string): Result<S3Credentials, string> {
  const names = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];
  const [accessKeyId = "", secretAccessKey = "", sessionToken = ""] = names.map((name) => variables[name]?.trim());
  if (accessKeyId === "") return err(missing("AWS_ACCESS_KEY_ID"));
  if (secretAccessKey === "") return err(missing("AWS_SECRET_ACCESS_KEY"));
  // Both are sent in headers.
  if (/[^\x21-\x7e]/.test(accessKeyId + sessionToken))
    return err("The access key ID and the session token must have only visible ASCII characters");
  return ok({ accessKeyId, secretAccessKey, ...(sessionToken === "" ? {} : { sessionToken }) });
}

/** The values of the profile `default`, or of the only one, by their names in capitals. */
function variablesIn(text: string, file: string): Result<Variables, string> {
  const profiles = new Map<string, Record<string, string>>();
  let profile = "default";
  for (const [at, raw] of text.split("\n").entries()) {
    const line = raw.trim();
    if (/^(?:[#;]|$)/.test(line)) continue;
    const heading = /^\[(.*)\]$/.exec(line)?.[1];
    if (heading !== undefined) {
      profile = heading.trim();
      continue;
    }
    const [, name, value = ""] = /^(?:export\s+)?(\w+)\s*=(.*)$/.exec(line) ?? [];
    if (name === undefined) return err(`Line ${at + 1} of ${file} must have the form aws_access_key_id = VALUE`);
    const values = profiles.get(profile) ?? {};
    values[name.toUpperCase()] = value.trim().replace(/^(["'])(.*)\1$/, "$2");
    profiles.set(profile, values);
  }
  if (profiles.size > 1 && !profiles.has("default")) return err(`${file} has several profiles, and none is [default]`);
  return ok(profiles.get("default") ?? profiles.values().next().value ?? {});
}
