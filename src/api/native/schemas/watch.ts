import { ERROR_CODE } from "./errors.ts";
import { ENTRY_FIELDS, KEY } from "./keys.ts";
import { anyOf, choice, integer, model, object, string } from "./schema.ts";

const ID = string("the position in the stream; pass it as `Last-Event-ID` to resume");

const PUT = model("PutEvent", "a key was written", {
  event: choice(["put"], "the type of the event"),
  id: ID,
  data: object("the key with its new value", ENTRY_FIELDS),
});

const DELETE = model("DeleteEvent", "a key was deleted, or expired", {
  event: choice(["delete"], "the type of the event"),
  id: ID,
  data: object("the deleted key", { key: KEY, modify_index: integer("the index of the deletion") }),
});

const RESET = model("ResetEvent", "changes were missed: read the keys again", {
  event: choice(["reset"], "the type of the event"),
  id: ID,
  data: object("where the stream continues", { index: integer("later events follow this index") }),
});

const END = model("EndEvent", "the last event of a stream", {
  event: choice(["end"], "the type of the event"),
  "id?": ID,
  data: object("why the stream ends", { error: ERROR_CODE, message: string("the cause, for operators") }),
});

export const WATCH_EVENT = {
  title: "WatchEvent",
  ...anyOf([PUT, DELETE, RESET, END], "a server-sent event, by its lines; `data` is JSON on one line"),
};
