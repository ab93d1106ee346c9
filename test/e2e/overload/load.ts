// The load on one port, as a process of its own, so that it does not delay the well-behaved client.
// It prints each kind once that is in place, and holds all of them until its standard input ends.
import { GREETING_MS } from "../../../src/base/index.ts";
import { KINDS, type Target } from "./abuse.ts";
import { PORTS } from "./ports.ts";

const { entry, ...target }: Target & { readonly entry: number } = JSON.parse(process.argv[2]);
void Bun.stdin.text().then(() => process.exit(0));
for (const kind of KINDS) {
  await PORTS[entry].abuse[kind](target);
  console.log(kind);
}
// On a slow machine, the first silent connections may miss their deadline before the last ones reach the limit.
const again = (): void => void setTimeout(() => void PORTS[entry].abuse.silent(target).then(again), 2 * GREETING_MS);
again();
