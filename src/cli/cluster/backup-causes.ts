import { printable } from "../../base/index.ts";
import { listIn } from "../agent-api/json-record.ts";
import { text } from "../terminal/output.ts";

const PROBE_NAME = /\/?\.?probe-[0-9a-f-]{36}[\w.-]*/g;
/** What precedes the cause in an error of the store. */
const ATTEMPT = /^Cannot \w+ .*?: /;

/**
 * A sentence for each cause among the problems of a backup's status, with the servers that have it. It names the store
 * instead of an object in it, because that differs with each server and each attempt.
 */
export function backupCauses(status: Readonly<Record<string, unknown>>): readonly string[] {
  const root = text(status["url"])
    .replace(/^file:\/\//, "")
    .replace(/\/*(\?.*)?$/, "");
  const object = new RegExp(`${RegExp.escape(root)}/[^\\s:'",]*`, "g");
  const problems = listIn(status, "problems").map(({ server, message }) => ({
    server: text(server),
    message: text(message)
      .replaceAll(object, () => root)
      .replaceAll(PROBE_NAME, ""),
  }));
  const causes = Map.groupBy(problems, ({ message }) =>
    message.includes(root) ? message.replace(ATTEMPT, "") : message,
  );
  return [...causes.values()].map((same) => {
    // The order of the problems changes, and the sentence must not.
    const message = same
      .map((one) => one.message)
      .toSorted()
      .at(-1);
    return printable(`${message} (on ${[...new Set(same.map(({ server }) => server))].toSorted().join(", ")})`);
  });
}
