/** Converts a result to text without loss. Besides JSON values, results can contain bytes and big integers. */
export function resultToText(result: unknown): string {
  return JSON.stringify(result, (_, value: unknown) => {
    if (typeof value === "bigint") return { "~n": value.toString() };
    if (value instanceof Uint8Array) return { "~b": Buffer.from(value).toString("base64") };
    return value;
  });
}

export function resultFromText(text: string): unknown {
  // A reviver is ten times slower, and most results have no such value.
  if (!text.includes('{"~')) return JSON.parse(text);
  return JSON.parse(text, (_, value: unknown) => {
    if (typeof value !== "object" || value === null) return value;
    if ("~n" in value && typeof value["~n"] === "string") return BigInt(value["~n"]);
    if ("~b" in value && typeof value["~b"] === "string") return new Uint8Array(Buffer.from(value["~b"], "base64"));
    return value;
  });
}
