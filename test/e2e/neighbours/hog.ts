// Sends one request in loops until its standard input ends, and prints how many succeeded and failed.
// Arguments: the file of its body, the number of loops, the token, the method, and the URLs.
const [file, loops, token, method, ...urls] = process.argv.slice(2);
const body = await Bun.file(file).bytes();
const headers = { authorization: `Bearer ${token}`, "x-konsul-forward": "true" };
const counts = { done: 0, failed: 0 };
let isOver = false;

async function loop(url: string): Promise<void> {
  for (;;) {
    const response = await fetch(url, { method, body, headers });
    for await (const _ of response.body);
    counts[response.ok ? "done" : "failed"] += 1;
    if (isOver) return;
  }
}

const running = Array.from({ length: Number(loops) }, async (_, at) => loop(urls[at % urls.length]));
console.log("running");
await Bun.stdin.text();
isOver = true;
await Promise.all(running);
console.log(JSON.stringify(counts));
