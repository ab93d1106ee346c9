/**
 * The recorded form of a JSON value. A text names its type (`number`, `null|string`, `any`) or, behind `=`, the value itself.
 * `[shape]` is a list of such values, `{ "#": [shape, …] }` a list with these first. In an object, `name?` may be
 * missing.
 */
export type Shape = string | readonly Shape[] | { readonly [field: string]: Shape };

/** The places where `value` differs from the recorded shape. Additional fields and entries are allowed. */
export function differences(shape, value, where) {
  if (typeof shape === "string") return isOf(shape, value) ? [] : [`${where}: was ${shape}, is ${shown(value)}`];
  if (Array.isArray(shape)) {
    if (!Array.isArray(value)) return [`${where}: was a list, is ${shown(value)}`];
    const [each] = shape;
    if (each === undefined) return [];
    if (value.length === 0 && typeof each !== "string") return [`${where}: the list is empty now`];
    return value.flatMap((one, at) => differences(each, one, `${where}[${at}]`));
  }
  const first = shape["#"];
  if (first !== undefined) {
    if (!Array.isArray(value) || value.length < first.length) return [`${where}: was a list of ${first.length}`];
    return first.flatMap((one, at) => differences(one, value[at], `${where}[${at}]`));
  }
  if (!isObject(value)) return [`${where}: was an object, is ${shown(value)}`];
  return Object.entries(shape).flatMap(([field, of]) => {
    const name = field.replace(/\?$/, "");
    if (name in value) return differences(of, value[name], `${where}.${name}`);
    return name === field ? [`${where}.${name}: is missing`] : [];
  });
}

function isOf(shape, value) {
  if (shape.startsWith("=")) return contains(value, JSON.parse(shape.slice(1)));
  const type = value === null ? "null" : Array.isArray(value) ? "array" : typeof value;
  return shape.split("|").some((one) => one === type || one === "any");
}

/** Whether every former field is still there, with its value. */
export function contains(is, was) {
  if (Array.isArray(was)) {
    return Array.isArray(is) && was.length === is.length && was.every((one, at) => contains(is[at], one));
  }
  if (isObject(was)) return isObject(is) && Object.keys(was).every((field) => contains(is[field], was[field]));
  return was === is;
}

export function isObject(value) {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function shown(value) {
  return String(JSON.stringify(value)).slice(0, 140);
}
