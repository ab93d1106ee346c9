import type { Responses } from "../../client/index.ts";

/**
 * The body of a successful response, for a path that is a literal or a template such as `/machines/${name}`. It describes
 * this release, so a command must still check a field that an earlier server lacks. Any other path gives unknown fields.
 */
export type ResponseOf<Method extends string, Path extends string> = OrUnknown<
  Responses[RouteOf<`${Method} ${WithoutQuery<Path>}`>]
>;

type WithoutQuery<Path extends string> = Path extends `${infer Before}?${string}` ? Before : Path;

/** The route whose template equals the request's. A wider match would take `/kv/txn` for a key. */
type RouteOf<Request extends string> = {
  [Route in keyof Responses]: [Request, TemplateOf<Route>] extends [TemplateOf<Route>, Request] ? Route : never;
}[keyof Responses];

type TemplateOf<Route extends string> = Route extends `${infer Before}{${string}}${infer After}`
  ? `${Before}${string}${After}`
  : Route;

/** `Readonly` turns an interface into a type that a parameter of `Record<string, unknown>` accepts. */
type OrUnknown<Body> = [Body] extends [never] ? Readonly<Record<string, unknown>> : Readonly<Body>;
