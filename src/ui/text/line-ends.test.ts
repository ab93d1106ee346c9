import { expect, test } from "bun:test";
import { withLineEnds } from "./line-ends.ts";

test("each line keeps its own end, and a new one ends like the line before it", () => {
  const mixed = "#!/bin/sh\na\r\nb\r\nc\n";
  const shown = mixed.replaceAll(/\r\n?/g, "\n");
  expect(withLineEnds(mixed, shown)).toBe(mixed);
  expect(withLineEnds(mixed, shown.replace("\nb\n", "\nb2\n"))).toBe("#!/bin/sh\na\r\nb2\r\nc\n");
  expect(withLineEnds(mixed, shown.replace("a\n", "a\nnew\n"))).toBe("#!/bin/sh\na\r\nnew\r\nb\r\nc\n");
  expect(withLineEnds(mixed, shown.replace("a\nb\n", ""))).toBe("#!/bin/sh\nc\n");
  expect(withLineEnds("", "a\nb")).toBe("a\nb");
  expect(withLineEnds("a\r\nb", "a\nb\nc")).toBe("a\r\nb\r\nc");
  expect(withLineEnds("a\rb\r", "a\nb\n")).toBe("a\rb\r");
});

test("a text that is cut and pasted gets its stored line ends back", () => {
  expect(withLineEnds("", "a\nb\nc", "a\r\nb\nc")).toBe("a\r\nb\nc");
});
