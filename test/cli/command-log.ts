/** Collects the standard error of a running command. The result returns what has arrived so far. */
export function logOf({ stderr }: { readonly stderr: ReadableStream<Uint8Array> }): () => string {
  let log = "";
  void (async () => {
    for await (const chunk of stderr) log += Buffer.from(chunk).toString();
  })();
  return () => log;
}
