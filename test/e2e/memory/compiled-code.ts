// Prints the blocks of compiled code for each function after a load, and a pause with collections.
import { fullGC, heapStats } from "bun:jsc";
import { runInThisContext } from "node:vm";

const functions = Array.from({ length: 200 }, (_, at) =>
  runInThisContext(`(x) => { let y = ${at}; while (x-- > 0) y += x; return y; }`),
);

for (let round = 0; round < 3; round += 1) {
  for (const run of functions) for (let at = 0; at < 20; at += 1) run(100);
  fullGC();
}
for (let round = 0; round < 3; round += 1) {
  await Bun.sleep(300);
  fullGC();
}
const keptCount = heapStats().objectTypeCounts["FunctionCodeBlock"] ?? 0;
console.log(keptCount / functions.length);
