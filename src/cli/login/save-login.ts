import { hasExpired, loginsFile, readLogins, type LoginToken, type SavedLogin } from "../agent-api/saved-logins.ts";
import { CommandFailed } from "../errors.ts";
import { writePrivateFile } from "./private-file.ts";

/** Saves the login that `obtain` makes, in place of earlier ones at the same addresses of its cluster. @throws CommandFailed */
export async function saveLogin(obtain: () => Promise<SavedLogin>): Promise<void> {
  await writeLogins(async () => {
    const login = await obtain();
    const isTaken = (other: SavedLogin, address: string): boolean =>
      other.cluster === login.cluster && login.addresses.includes(address);
    const earlier = readLogins();
    const displaced = earlier.filter((other) => other.addresses.some((address) => isTaken(other, address)));
    const replaced = [...new Map(displaced.flatMap(liveTokensOf).map((token) => [token.secret, token])).values()];
    const others = earlier
      .map((other) => ({ ...other, addresses: other.addresses.filter((address) => !isTaken(other, address)) }))
      .filter((other) => other.addresses.length > 0 && liveTokensOf(other).length > 0);
    return [...others, replaced.length === 0 ? login : { ...login, replaced }];
  });
}

function liveTokensOf({ secret, expires_at, replaced = [] }: SavedLogin): readonly LoginToken[] {
  return [...replaced, { secret, expires_at }].filter((token) => !hasExpired(token));
}

/** The secrets of the unexpired logins that the saved one with this secret has replaced. */
export function replacedBy(secret: string): readonly string[] {
  const { replaced = [] } = readLogins().find((login) => login.secret === secret) ?? {};
  return replaced.filter((token) => !hasExpired(token)).map((token) => token.secret);
}

/** @throws CommandFailed */
export async function forgetLogins(secrets: ReadonlySet<string>): Promise<void> {
  if (!readLogins().some((login) => secrets.has(login.secret))) return;
  await writeLogins(async () => readLogins().filter((login) => !secrets.has(login.secret)));
}

async function writeLogins(logins: () => Promise<readonly SavedLogin[]>): Promise<void> {
  const file = loginsFile();
  if (file === undefined)
    throw new CommandFailed("Cannot save the login, as neither HOME nor XDG_STATE_HOME is set: use --token-sink-file");
  await writePrivateFile(file, async () => `${JSON.stringify({ logins: await logins() }, undefined, 2)}\n`, 0o700);
}
