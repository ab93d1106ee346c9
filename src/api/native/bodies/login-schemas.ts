// The request bodies of auth methods, binding rules and logins. See `request-schemas.ts`.
import {
  AUTH_METHOD_TYPES,
  BIND_TYPES,
  CONFIG_FIELDS,
  duration,
  HAS_PARSER,
  HIDDEN_SECRET,
  object,
  orNull,
  pairs,
  text,
  type ConfigField,
  type Schema,
} from "../../../app/index.ts";
import { ECHOED_INDEXES } from "./request-schemas.ts";

const STRING = { type: "string" } as const;
const KINDS = {
  text: STRING,
  duration: STRING,
  flag: { type: "boolean" },
  texts: { type: "array", items: STRING },
  mapping: { type: "object", additionalProperties: STRING },
} as const satisfies Record<ConfigField["kind"], Schema>;

/** The same in requests and responses. */
export const CONFIG_PROPERTIES = Object.fromEntries(
  CONFIG_FIELDS.map(({ native, kind, types, description, isSecret }) => {
    const secret =
      isSecret === true ? `. It reads as \`${HIDDEN_SECRET}\`, and stays if it is sent so or left out` : "";
    return [native, { ...KINDS[kind], description: `${types.join(", ")}: ${description}${secret}` }];
  }),
);

export const METHOD_BODY = object(
  {
    type: text("kubernetes", { enum: AUTH_METHOD_TYPES, description: "its type, which cannot be changed" }),
    config: {
      ...object(CONFIG_PROPERTIES),
      [HAS_PARSER]: true,
      description: "the settings of its type",
      example: { host: "https://127.0.0.1:6443", service_account_jwt: "e30.e30.c2ln" },
    },
    max_token_ttl: orNull(duration("1h", "its tokens expire after this time, 1m to 24h; never by default")),
    display_name: orNull(text("Company login", { description: "its name on the sign-in page" })),
    description: orNull(text("purpose of the method", { description: "a description for operators" })),
    token_locality: orNull(
      text("local", { enum: ["local", "global"], description: "what Consul's API reports for its tokens" }),
    ),
    name: orNull(text("ci", { description: "has no effect: the path names the method" })),
    ...ECHOED_INDEXES,
  },
  { required: ["type", "config"] },
);

const authMethod = text("ci", { description: "the name of the auth method" });
const bearerToken = text("e30.e30.c2ln", { description: "the JWT" });

export const BINDING_BODY = object(
  {
    auth_method: authMethod,
    // Never null: taken as a missing selector, it would match every login.
    selector: text("", { description: "the logins that it applies to; all by default" }),
    bind_type: text("role", { enum: BIND_TYPES, description: "the kind of what it grants" }),
    bind_name: text("deploy", { description: "the name of that; `${value.NAME}` inserts a mapped claim" }),
    bind_variable: orNull(
      text("", { description: "the name to fill into a templated policy; may insert claims, too" }),
    ),
    description: orNull(text("purpose of the rule", { description: "a description for operators" })),
    id: orNull(text("", { description: "has no effect; a rule can be sent back as it was read" })),
    warning: orNull(text("", { description: "has no effect" })),
    ...ECHOED_INDEXES,
  },
  { required: ["auth_method", "bind_type", "bind_name"] },
);

export const META = pairs(STRING, { example: { host: "app-1" }, description: "pairs for the token's description" });

export const LOGIN_BODY = object(
  {
    auth_method: authMethod,
    bearer_token: bearerToken,
    meta: META,
  },
  { required: ["auth_method", "bearer_token"] },
);

const claims: Schema<Readonly<Record<string, unknown>>> = {
  type: "object",
  example: { sub: "web" },
  description: "claims to take as verified, instead of a JWT",
};

export const DRY_RUN_BODY = object(
  {
    auth_method: authMethod,
    bearer_token: bearerToken,
    claims,
  },
  { required: ["auth_method"], oneOf: ["bearer_token", "claims"] },
);
