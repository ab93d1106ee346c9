/** Below the range from which the system takes ports for outgoing connections. */
const [FIRST, LAST] = [10_000, 32_000];
const BLOCK = 100;
const BLOCKS = (LAST - FIRST) / BLOCK;

/**
 * Test files run side by side, and a port stays unused for a while before a node starts, or starts again. So a process
 * claims whole blocks of ports, by listening on the first one of each until it ends.
 */
const claims: Bun.TCPSocketListener[] = [];
let [next, end] = [0, 0];

/** Ports on 127.0.0.1 that were free a moment ago. No parallel test gets the same ones. */
export function freePorts(count: number): number[] {
  const ports: number[] = [];
  while (ports.length < count) {
    if (next === end) claimBlock();
    const tried = listen(next);
    tried?.stop(true);
    if (tried !== undefined) ports.push(next);
    next += 1;
  }
  return ports;
}

function claimBlock(): void {
  for (let tries = 0; tries < BLOCKS; tries += 1) {
    const first = FIRST + ((process.pid + tries) % BLOCKS) * BLOCK;
    const claim = listen(first);
    if (claim === undefined) continue;
    claim.unref();
    claims.push(claim);
    [next, end] = [first + 1, first + BLOCK];
    return;
  }
  throw new Error(`Other tests have claimed all ports from ${FIRST} to ${LAST}`);
}

/** Undefined: the port is in use. */
function listen(port: number): Bun.TCPSocketListener | undefined {
  try {
    return Bun.listen({ hostname: "127.0.0.1", port, socket: { data: () => undefined } });
  } catch {
    return undefined;
  }
}
