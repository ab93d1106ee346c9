// The services of a file in Konsul's own format, as bodies of `PUT /register`.
import { REGISTRATION_BODY } from "../api/native/index.ts";
import { isObject } from "../base/index.ts";
import { SettingsError } from "../config/consul/index.ts";
import { parseYaml } from "../config/index.ts";

type Body = Readonly<Record<string, unknown>>;

/** These fields of a service or a check are text. YAML would read `version: 1.10` as the number 1.1. */
const TEXT_FIELDS: ReadonlySet<string> = new Set(["name", "id", "address", "token", "tags", "meta"]);

/** One service, a list of them, or a list below `services`. `content` is the parsed text. @throws SettingsError */
export function serviceBodiesIn(file: string, text: string, content: unknown): readonly Body[] {
  const allText = parseYaml(text, true);
  const written = bodiesIn(file, allText.ok ? allText.value.value : content);
  return bodiesIn(file, content).map((body, at) => withTextsOf(written[at], body));
}

function bodiesIn(file: string, content: unknown): readonly Body[] {
  const hasList = isObject(content) && "services" in content;
  // Other keys beside the list may hold YAML's anchors.
  const misplaced = hasList ? Object.keys(content).find(isServiceField) : undefined;
  if (misplaced !== undefined)
    throw new SettingsError(`${file}: ${misplaced} has no effect beside services: move it into each service`);
  const inner = hasList ? content["services"] : content;
  const all: readonly unknown[] = Array.isArray(inner) ? inner : [inner ?? []].flat();
  return all.map((one) => {
    if (isObject(one)) return one;
    throw new SettingsError(`${file} must hold services with name and port, as PUT /register takes them`);
  });
}

function isServiceField(key: string): boolean {
  return key === "token" || Object.hasOwn(REGISTRATION_BODY.properties ?? {}, key);
}

/** The body, with its fields of text as they are written. */
function withTextsOf(written: unknown, body: Body): Body {
  const texts = isObject(written) ? written : body;
  const fields = Object.entries(body).map(([name, value]): readonly [string, unknown] => {
    const text = texts[name];
    if (name !== "checks" || !Array.isArray(value) || !Array.isArray(text))
      return [name, TEXT_FIELDS.has(name) ? text : value];
    return [name, value.map((check: unknown, at) => (isObject(check) ? withTextsOf(text[at], check) : check))];
  });
  return Object.fromEntries(fields);
}
