// The type checker runs this test: each marked line must be an error, and no other.
import type { ServerContext } from "../../app/index.ts";
import { mode } from "./modes.ts";
import { ANY_TOKEN } from "./permissions.ts";
import type { Call } from "./route.ts";
import type { Router } from "./router.ts";
import { array, integer, model, object, string } from "./schemas/schema.ts";

const FIELDS = { name: string(""), "note?": string(""), rows: array(object("", { "size?": integer("") }), "") };
const DECLARED = model("Declared", "", FIELDS);
const SIMILAR = model("Similar", "", { ...FIELDS, "more?": string("") });

export function handler(_: ServerContext, { respond }: Call<typeof DECLARED>): Response {
  const misspelt = { nota: "a" };
  const misspeltRow = { size: 1, sise: 1 };
  // @ts-expect-error -- a misspelt field
  respond.json({ nane: "a", rows: [] });
  // @ts-expect-error -- a misspelt optional field
  respond.json({ name: "a", rows: [], nota: "a" });
  // @ts-expect-error -- the same in a spread
  respond.json({ name: "a", rows: [], ...misspelt });
  // @ts-expect-error -- the same in an item of a list
  respond.json({ name: "a", rows: [misspeltRow] });
  // @ts-expect-error -- a missing field
  respond.json({ name: "a" });
  // @ts-expect-error -- a field of a wrong type
  respond.json({ name: 1, rows: [] });
  // @ts-expect-error -- null for an optional field
  respond.json({ name: "a", rows: [], note: null });
  return respond.json({ name: "a", note: undefined, rows: [{ size: 1 }, {}] });
}

export function withoutSchema(_: ServerContext, { respond }: Call): Response {
  // @ts-expect-error -- a handler that names no schema sends no JSON
  return respond.json({ name: "a", rows: [] });
}

export function routes(router: Router): void {
  const options = { needs: ANY_TOKEN, summary: "" };
  router.get("/", handler, { ...options, responses: { 200: DECLARED } });
  // @ts-expect-error -- the route declares another response
  router.get("/", handler, { ...options, responses: { 200: SIMILAR } });
  mode(handler, { needs: ANY_TOKEN, response: DECLARED });
  // @ts-expect-error -- the mode declares another response
  mode(handler, { needs: ANY_TOKEN, response: SIMILAR });
}
