import { datacenterParameter, parameter, type RouteDescription } from "../http/index.ts";
import { COMMON } from "./parameters.ts";
import { withOtherDatacenter, type Needs, type Route } from "./route.ts";

/** A route's entry in the OpenAPI document. */
export function describe(route: Route): RouteDescription {
  const { needs, summary, query, body } = route;
  const parameters = Object.entries({ ...query, ...COMMON }).map(([name, text]) => parameter(name, "string", text));
  return {
    summary,
    query: [...parameters, datacenterParameter(withOtherDatacenter(route))],
    ...(body === undefined ? {} : { body: describeBody(body) }),
    responses: { 200: "done", ...denialOf(needs) },
  };
}

function describeBody(body: NonNullable<Route["body"]>): NonNullable<RouteDescription["body"]> {
  const content =
    "json" in body
      ? { "application/json": { schema: { description: body.json } } }
      : { "application/octet-stream": { schema: { type: "string", format: "binary", description: body.bytes } } };
  return { required: false, content };
}

function denialOf(needs: Needs): RouteDescription["responses"] {
  if (needs === "nothing") return {};
  return {
    403: `the token does not have ${needs === "checked-by-handler" ? "the required permission" : needs.join(":")}`,
  };
}
