import { array, choice, integer, MESSAGE, model, nullable, STRING, string } from "./schema.ts";

const ID = string("the ID of the session");

export const SESSION = model("Session", "a session", {
  id: ID,
  name: string("the name that the client gave it"),
  "node?": string("the node that it is bound to, if Consul's API created it"),
  ttl: nullable(string("it expires unless renewed within this duration; null: never")),
  behavior: choice(["release", "delete"], "what happens to its locked keys when it ends"),
  lock_delay: string("how long its locks cannot be acquired after it ends"),
  create_index: integer("the index of the write that created it"),
  keys: array(STRING, "the keys whose locks it holds, as far as the token may list or read them"),
});

export const SESSION_LIST = model("SessionList", "the sessions", { sessions: array(SESSION, "all sessions") });

export const SESSION_DESTROYED = model("SessionDestroyed", "the session was destroyed", {
  message: MESSAGE,
  id: ID,
  locks: integer("the number of locks that it held"),
});
