import { readS3Credentials, type Config, type S3Credentials } from "../../../config/index.ts";

export interface CredentialSource {
  /** The credentials for one request. @throws with a sentence for the operator */
  read(): Promise<S3Credentials>;
  /** The service has rejected them. */
  forget(): void;
}

export function credentialSource({ credentials, credentialsFile }: Config["backup"]["s3"]): CredentialSource {
  if (credentials === "aws") return awsChain();
  return {
    read: async () => {
      const read = readS3Credentials(credentialsFile, process.env);
      if (!read.ok) throw new Error(read.error);
      return read.value;
    },
    forget: () => undefined,
  };
}

/** The SDK renews credentials that expire. Those of a profile it keeps, until they are rejected. */
function awsChain(): CredentialSource {
  let provider: (() => Promise<S3Credentials>) | undefined;
  return {
    read: async () => {
      const { defaultProvider } = await import("@aws-sdk/credential-provider-node");
      provider ??= defaultProvider({ ignoreCache: true });
      return provider();
    },
    forget: () => void (provider = undefined),
  };
}
