import type { Method, RouteTraits } from "./endpoint.ts";

interface Parameter extends Omit<QueryParameter, "in"> {
  readonly in: "query" | "path" | "header";
}

const IDEMPOTENCY_KEY: Parameter = {
  name: "Idempotency-Key",
  in: "header",
  description: "1 to 128 printable characters. For an hour, a retry returns the first response and changes nothing",
  schema: { type: "string" },
};

const IDEMPOTENCY_TTL: Parameter = {
  name: "Idempotency-TTL",
  in: "header",
  description: "the seconds for which the result of the idempotency key is retained, up to 3600, which is the default",
  schema: { type: "string" },
};

/** A route of any API, as the document shows it. */
export interface RouteDescription {
  readonly summary: string;
  readonly description?: string;
  /** Describes the parameter in the path. */
  readonly name?: string;
  /** Any other parameter is rejected, unless the route takes `any`. */
  readonly query?: readonly QueryParameter[] | "any";
  readonly body?: RequestBody;
  /**
   * `accepted`: a retry gets the first response again. Missing: a write with an idempotency key is rejected, as it could
   * not keep that promise.
   */
  readonly idempotencyKey?: "accepted" | "ignored";
  /** By status. A string is a description without a body. */
  readonly responses: Readonly<Record<number, DescribedResponse | string>>;
}

export interface RequestExample {
  /** The values of path and query parameters, by name. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** The body in its first media type. */
  readonly body?: object | string;
}

export interface DescribedResponse {
  readonly description: string;
  readonly content?: Content;
}

/** The schema of a body, by media type. */
type Content = Readonly<Record<string, { readonly schema: object }>>;

/** An operation of OpenAPI. */
export interface Operation {
  readonly summary: string;
  readonly description?: string;
  readonly parameters: readonly Parameter[];
  readonly responses: Readonly<Record<string, DescribedResponse>>;
  readonly requestBody?: RequestBody;
  readonly operationId: string;
}

export function describeOperation(method: Method, declaredPath: string, described: RouteDescription): Operation {
  const { summary, description, query = [], name, body, idempotencyKey } = described;
  const path = declaredPath.replace(/\{(\w+)\}/, ":$1");
  const inPath = /:(\w+)/.exec(path)?.[1];
  const parameters: readonly Parameter[] = [
    ...(inPath === undefined
      ? []
      : [
          {
            name: inPath,
            in: "path",
            required: true,
            description: name ?? inPath,
            schema: { type: "string" },
          } as const,
        ]),
    ...(query === "any" ? [] : query),
    ...(idempotencyKey === "accepted" ? [IDEMPOTENCY_KEY, IDEMPOTENCY_TTL] : []),
  ];
  const responses = Object.fromEntries(
    Object.entries(described.responses).map(([status, one]) => [
      status,
      typeof one === "string" ? { description: one } : one,
    ]),
  );
  return {
    summary,
    ...(description === undefined ? {} : { description }),
    parameters,
    responses,
    ...(body === undefined ? {} : { requestBody: body }),
    operationId: operationId(method, path),
  };
}

/** `getKvByKey`, or `getAllKv` for the path that ends in a slash: no two operations may share a name. */
function operationId(method: Method, path: string): string {
  const words = path.split("/").map((part) => (part.startsWith(":") ? `by-${part.slice(1)}` : part));
  const all = path.endsWith("/") ? ["all"] : [];
  const [first = "", ...rest] = [method.toLowerCase(), ...all, ...words.flatMap((word) => word.split("-"))].filter(
    Boolean,
  );
  return first + rest.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join("");
}

/** A query parameter. The name makes a route accept it, the other fields are for the OpenAPI document. */
export interface QueryParameter {
  readonly name: string;
  readonly in: "query";
  readonly required?: boolean;
  readonly description: string;
  readonly schema: { readonly type: "string" | "boolean" | "integer" };
}

export function parameter(name: string, type: QueryParameter["schema"]["type"], description: string): QueryParameter {
  return { name, in: "query", description, schema: { type } };
}

export interface RequestBody {
  readonly required: boolean;
  readonly content: Content;
}

const OWN_DATACENTER = parameter("dc", "string", "the name of this datacenter: the route is not forwarded");
const ANY_DATACENTER = parameter("dc", "string", "the datacenter that handles the request: this one, or a linked one");

export function datacenterParameter(handling: RouteTraits["withOtherDatacenter"]): QueryParameter {
  return handling === "forwarded" ? ANY_DATACENTER : OWN_DATACENTER;
}
