import { expandAddressTemplate, interfaceAddresses } from "../../../config/consul/index.ts";
import { fromBytes } from "../go-strings.ts";
import { anything, aString, binary, nullary, unary, variadic, type Functions } from "../signature.ts";

/** Environment variables, files and other templates. */
export const ENVIRONMENT: Functions = {
  env: unary(aString, (name) => process.env[name] ?? ""),
  envOrDefault: binary([aString, aString], (name, fallback) => process.env[name] ?? fallback),
  mustEnv: unary(aString, (name) => {
    const value = process.env[name] ?? "";
    if (value === "") throw new TypeError(`the environment variable ${name} is empty`);
    return value;
  }),
  file: unary(aString, (path, { data }) => {
    const state = path === "" ? undefined : data.state({ kind: "file", path: path.trim() });
    return state === undefined ? "" : fromBytes(state.bytes);
  }),
  /** An address of this machine, such as `GetPrivateIP`. */
  sockaddr: unary(aString, (wanted) => expandAddressTemplate(`{{ ${wanted} }}`, interfaceAddresses())),
  executeTemplate: variadic(anything, { least: 1, most: 2 }, ([name, dot], { execute }) => execute(aString(name), dot)),
  scratch: nullary(({ scratch }) => scratch),
};
