declare function require(name: "../pki/index.ts"): typeof import("../pki/index.ts");

/** Loaded on first use, as its `node:crypto` would slow the start of every command. */
export function pki(): typeof import("../pki/index.ts") {
  return require("../pki/index.ts");
}
