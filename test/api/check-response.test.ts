import { expect, test } from "bun:test";
import { checkResponse } from "./check-response.ts";

const ENTRY = { key: "a/b", value: "1", modify_index: 2, create_index: 1, flags: 0 };
const ERROR = { error: "not_found", message: "", request_id: "1" };

function check(request: string, status: number, body: unknown, type = "application/json") {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  return () => checkResponse(request, { status, text, headers: new Headers({ "content-type": type }) });
}

test("a response that matches its schema passes", () => {
  expect(check("GET /kv/a/b?consistent", 200, { ...ENTRY, expires: null })).not.toThrow();
  expect(check("GET /kv/a/b", 404, ERROR)).not.toThrow();
});

test.each([
  ["body.extra is not declared", check("GET /kv/a/b", 200, { ...ENTRY, extra: 1 })],
  ["body.flags is missing", check("GET /kv/a/b", 200, { ...ENTRY, flags: undefined })],
  ["body.value is null, not of type string", check("GET /kv/a/b", 200, { ...ENTRY, value: null })],
  ["not a time", check("GET /kv/a/b", 200, { ...ENTRY, expires: "soon" })],
  ["body.sessions.0.id is missing", check("GET /sessions/", 200, { sessions: [{}] })],
  ['body.error is "gone", not one of', check("GET /kv/a/b", 404, { ...ERROR, error: "gone" })],
  ["status 404", check("GET /services", 404, ERROR)],
  ['type "text/html" is not declared', check("GET /metrics", 200, "", "text/html")],
  ["body.data.index is missing", check("GET /watch", 200, "event: reset\nid: 1\ndata: {}\n\n", "text/event-stream")],
])("a response fails with: %s", (problem, run) => {
  expect(run).toThrow(problem);
});
