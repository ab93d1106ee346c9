import { expect, test } from "bun:test";
import { looksLikeHcl } from "./yaml-text.ts";

test.each([
  ['key_prefix "web/" {', true],
  ["operator = read", true],
  ["rules:\n  - { resource: cluster, capabilities: [read] }", false],
])("%j looks like HCL: %p", (text, isHcl) => expect(looksLikeHcl(text)).toBe(isHcl));
