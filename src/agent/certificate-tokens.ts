import { readSingleToken } from "../config/index.ts";
import type { CertificateOptions } from "./certificates.ts";

/** A token file is read again after this time, so it can be created or replaced while the agent runs. */
const REREAD_MS = 5000;

/** Finds the secret of the token for which a client certificate stands, by its common name. Other names have none. */
export function certificateTokens({ config, clock, logger }: CertificateOptions): (name: string) => string | undefined {
  const files = new Map(Object.entries(config.etcd.certificateTokenFiles));
  const cache = new Map<string, { readonly secret: string | undefined; readonly readAt: number }>();
  return (name) => {
    const file = files.get(name);
    if (file === undefined) return undefined;
    const cached = cache.get(name);
    if (cached !== undefined && clock.now() - cached.readAt < REREAD_MS) return cached.secret;
    const token = readSingleToken(file);
    const secret = token.ok ? token.value : undefined;
    if (!token.ok && (cached === undefined || cached.secret !== undefined))
      logger.warn("Cannot read the token of a client certificate: its requests are anonymous", {
        name,
        error: token.error,
      });
    cache.set(name, { secret, readAt: clock.now() });
    return secret;
  };
}
