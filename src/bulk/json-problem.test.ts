import { expect, test } from "bun:test";
import { jsonProblem } from "./json-problem.ts";

function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

test("after any change of one character, a text has a problem exactly if it is not JSON", () => {
  const json = String.raw` {"one": [1, -0.5e+3, true, null, {}, []], "other": {"x": "\u00e4\n\""}} `;
  const wrong = [];
  for (let at = 0; at < json.length; at += 1)
    for (const character of ["", ...'{}[],:"\\0-e. \n\tx'.split("")])
      for (const rest of [json.slice(at), json.slice(at + 1), ""]) {
        const text = json.slice(0, at) + character + rest;
        if (isJson(text) !== (jsonProblem(text) === undefined)) wrong.push(text);
      }
  expect(wrong).toEqual([]);
});

test("a text of any depth gets an answer", () => {
  expect(jsonProblem("[".repeat(1_000_000))).toBe("line 1: the text is nested too deeply");
});
