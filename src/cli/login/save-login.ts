import { hasExpired, loginsFile, readLogins, type SavedLogin } from "../agent-api/saved-logins.ts";
import { CommandFailed } from "../errors.ts";
import { writePrivateFile } from "./private-file.ts";

/** Saves the login that `obtain` makes, in place of earlier ones at the same addresses of its cluster. @throws CommandFailed */
export async function saveLogin(obtain: () => Promise<SavedLogin>): Promise<void> {
  await writeLogins(async () => {
    const login = await obtain();
    const others = readLogins().map((other) =>
      other.cluster === login.cluster
        ? { ...other, addresses: other.addresses.filter((address) => !login.addresses.includes(address)) }
        : other,
    );
    return [...others.filter((other) => other.addresses.length > 0 && !hasExpired(other)), login];
  });
}

/** @throws CommandFailed */
export async function forgetLogin(secret: string): Promise<void> {
  if (!readLogins().some((login) => login.secret === secret)) return;
  await writeLogins(async () => readLogins().filter((login) => login.secret !== secret));
}

async function writeLogins(logins: () => Promise<readonly SavedLogin[]>): Promise<void> {
  const file = loginsFile();
  if (file === undefined)
    throw new CommandFailed("Cannot save the login, as neither HOME nor XDG_STATE_HOME is set: use --token-sink-file");
  await writePrivateFile(file, async () => `${JSON.stringify({ logins: await logins() }, undefined, 2)}\n`, 0o700);
}
