import { availableParallelism } from "node:os";
import { refuseIfCancelled, type ApiRequest } from "../../app/index.ts";
import { Ring } from "../../base/index.ts";
import { CODE, EtcdError, invalid } from "./errors.ts";

/** That of etcd. A hash takes about 50 ms of CPU time. */
const COST = 10;
/** Matches no password, and takes as long to verify as a real one. */
const DUMMY_HASH = `$2b$${COST}$${".".repeat(53)}`;
/** The runtime has one thread per core for such work, and file operations need one too. */
const RUNNING_MAX = availableParallelism() > 2 ? 2 : 1;
const BCRYPT_BYTES_MAX = 72;
const WAITING_MAX = 1024;
const REMEMBERED_MAX = 4096;

/** An empty password has the empty hash. */
export async function hashPassword(password: string): Promise<string> {
  return password === "" ? "" : Bun.password.hash(password, { algorithm: "bcrypt", cost: COST });
}

/** Each step of the cost doubles the time of a login, for which all others wait. @throws EtcdError */
export function hashFromBase64(base64: string): string {
  const hash = Buffer.from(base64, "base64").toString();
  if (/^\$2[aby]\$(?:0[4-9]|1[0-4])\$[./A-Za-z0-9]{53}$/.test(hash)) return hash;
  throw invalid("hashedPassword must be a bcrypt hash with a cost of at most 14, in base64");
}

/** Nothing matches the empty hash, and the time does not reveal it. */
export async function isPasswordOf(hash: string, password: string): Promise<boolean> {
  // etcd's hashes cover only the first bytes of a long password. The runtime's cover a digest of it.
  const hashed = hash.startsWith("$2a$") ? Buffer.from(password).subarray(0, BCRYPT_BYTES_MAX) : password;
  return password !== "" && Bun.password.verify(hashed, hash === "" ? DUMMY_HASH : hash);
}

/** Verifies the passwords of logins in turn. Anybody can request one, so they must not take all of a server's CPU time. */
export class PasswordQueue {
  readonly #waiting = new Ring<() => void>();
  #runningCount = 0;
  /** Keyed digests of the pairs of hash and password that have matched, so that the clients of one user cost one hash. */
  readonly #matched = new Set<string>();
  readonly #key = crypto.randomUUID();

  /** @throws Failure if too many wait, or the client has disconnected */
  async verify(request: ApiRequest, hash: string, password: string): Promise<boolean> {
    // With this code, clients retry.
    if (this.#waiting.length >= WAITING_MAX)
      throw new EtcdError(CODE.unavailable, "Too many logins are waiting: try again later");
    if (this.#runningCount < RUNNING_MAX) this.#runningCount += 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      refuseIfCancelled(request);
      // A remembered password waits for its turn too. Otherwise a guess could be judged without waiting for the hash.
      return await this.#matches(hash, password);
    } finally {
      const next = this.#waiting.at(0);
      if (next === undefined) this.#runningCount -= 1;
      else this.#waiting.drop(1);
      next?.();
    }
  }

  async #matches(hash: string, password: string): Promise<boolean> {
    const digest = new Bun.CryptoHasher("sha256", this.#key).update(`${hash} ${password}`).digest("base64");
    if (this.#matched.has(digest)) return true;
    if (!(await isPasswordOf(hash, password))) return false;
    if (this.#matched.size >= REMEMBERED_MAX) this.#matched.clear();
    this.#matched.add(digest);
    return true;
  }
}
