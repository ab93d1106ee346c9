import { expect, test } from "bun:test";
import { evaluate } from "./evaluate.ts";
import { unsupportedFunctionError } from "./functions.ts";
import { parseTemplate } from "./parse.ts";

// test/cli/templates compares the results with those of consul-template, on a real cluster.

function render(template: string): string {
  return evaluate(parseTemplate(template, unsupportedFunctionError), { state: () => undefined, wait: () => undefined });
}

test("an error in a template is named with its line", () => {
  for (const [template, wanted] of [
    ["\n{{ if true }}", "line 2: {{ if }} has no {{ end }}"],
    ["{{ end }}", "line 1: unexpected {{ end }}"],
    ['{{ keys "a" }}', "line 1: function keys is not defined"],
    ["{{ $x }}", "undefined variable $x"],
    ['{{ key "a }}', 'syntax error at: "a }}'],
    ["{{ key", "an action has no }}"],
    ['{{ key (env "a" }}', "unclosed parenthesis"],
    ['{{ parseJSON "x" }}', "line 1: parseJSON: "],
    ['a\n{{ print\n  (parseInt "x") }}', 'line 3: parseInt: "x" is not an integer'],
    ['{{ key "a" "b" }}', "line 1: key: expected 1 arguments, got 2"],
    ['{{ service "a b@c d" }}', 'service: "a b@c d" is not a valid query: the form is TAG.NAME@DATACENTER~NEAR|FILTER'],
    ['{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}', 'the template "a" recurses too deeply'],
    ['{{ sockaddr "GetNothing" }}', "sockaddr: GetNothing is not supported"],
  ] as const)
    expect(() => render(template)).toThrow(wanted);
});

test("a long template takes time in proportion to its length", () => {
  const many = 30_000;
  const blanks = " ".repeat(many);
  expect(render(`a${blanks}{{- "b" -}}${blanks}c${"{{ 1 }}\n".repeat(many)}`)).toHaveLength(3 + 2 * many);
  expect(render(`{{ range ${many} }}{{ $x := . }}{{ end }}{{ "${blanks}x${blanks}" | trimSpace }}`)).toBe("x");
});
