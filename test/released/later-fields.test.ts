// The generated types are true for every release: a required field that a recording lacks must be marked `later`.
import { expect, test } from "bun:test";
import { SINCE_RELEASE } from "../../src/api/native/schemas/schema.ts";
import { declaredRoutes, namedSchemas } from "../../src/api/native/testing/declared-routes.ts";
import { isAtLeast, RELEASES } from "./releases.ts";
import { stepsOf } from "./scripts.ts";
import { isObject } from "./shapes.ts";

const ROUTES = declaredRoutes().toSorted((a, b) => Number(a.path.includes("{")) - Number(b.path.includes("{")));

function schemaOf(request: string, status: number) {
  const [method, path] = request.split(/[ ?]/);
  const route = ROUTES.find(
    (one) => one.method === method && new RegExp(`^${one.path.replace(/\{\w+\}/, ".+")}$`).test(path),
  );
  return status < 300 ? route?.responses[status]?.content["application/json"]?.schema : undefined;
}

/** The required fields that this release has not recorded, and that its version does not excuse. */
function unmarked(schema, shape, release, owner = ""): string[] {
  const name = schema.title ?? owner;
  if (schema.anyOf !== undefined) {
    const known = (variant) =>
      Object.keys(shape).filter((field) => field.replace("?", "") in (variant.properties ?? {}));
    const best = Math.max(...schema.anyOf.map((variant) => known(variant).length));
    const results = schema.anyOf
      .filter((one) => known(one).length === best)
      .map((one) => unmarked(one, shape, release, name));
    return results.toSorted((a, b) => a.length - b.length)[0];
  }
  if (schema.items !== undefined)
    return (Array.isArray(shape) ? shape : (shape["#"] ?? [])).flatMap((one) =>
      unmarked(schema.items, one, release, name),
    );
  if (!isObject(shape)) return [];
  return Object.entries(schema.properties ?? {}).flatMap(([field, type]) => {
    const found = shape[field] ?? shape[`${field}?`];
    if (found !== undefined) return unmarked(type, found, release, `${name}.${field}`);
    const isExcused = type[SINCE_RELEASE] !== undefined && !isAtLeast(release, type[SINCE_RELEASE]);
    return schema.required?.includes(field) && !isExcused ? [`${name}.${field}`] : [];
  });
}

// From 0.7.0 on, a recording holds only what its release adds.
test.each(RELEASES.filter((release) => !isAtLeast(release, "0.7.0")).map((release) => [release.version, release]))(
  "every required field that %s omits is marked as later",
  (_, release) => {
    const answers = stepsOf(release).flatMap(({ kind, row, expected: [{ was }] }) => {
      // A raw value is the user's JSON, and etcd's port has a `/health` of its own.
      const isNative = kind === "requests" && !/[?&]raw\b/.test(row.do) && !was?.name.startsWith("etcd_etcd");
      const schema = isNative && was?.shape !== undefined ? schemaOf(row.do, was.status) : undefined;
      return schema === undefined ? [] : [unmarked(schema, was.shape, release, row.do.split("?")[0])];
    });
    expect(answers.length).toBeGreaterThan(20);
    expect([...new Set(answers.flat())].toSorted()).toEqual([]);
  },
);

// `test/integration/api-responses.test.ts` finds a required field that a response of this release lacks.
test("this release must send every later field", () => {
  const laterFields = (schema, path) =>
    Object.entries(schema.properties ?? schema.items?.properties ?? {}).flatMap(([name, field]) => {
      const isRequired = (schema.items ?? schema).required?.includes(name) === true;
      const nested = field.title === undefined ? laterFields(field, `${path}.${name}`) : [];
      return field[SINCE_RELEASE] === undefined ? nested : [{ path: `${path}.${name}`, isRequired }, ...nested];
    });
  // An error has the counts of a revert only if that was partly written.
  const all = namedSchemas()
    .filter(({ title }) => title !== "ErrorResponse")
    .flatMap((schema) => laterFields(schema, schema.title));
  expect(all.length).toBeGreaterThan(30);
  expect(all.filter(({ isRequired }) => !isRequired)).toEqual([]);
});
