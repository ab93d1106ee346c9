import { expandAddressTemplate, interfaceAddresses } from "../../../config/consul/index.ts";
import { anything, variadic, nullary, unary, aText, binary, type Functions } from "../signature.ts";
import { fromBytes } from "../text.ts";

/** Environment variables, files and other templates. */
export const ENVIRONMENT: Functions = {
  env: unary(aText, (name) => process.env[name] ?? ""),
  envOrDefault: binary([aText, aText], (name, standard) => process.env[name] ?? standard),
  mustEnv: unary(aText, (name) => {
    const value = process.env[name] ?? "";
    if (value === "") throw new TypeError(`the environment variable ${name} is empty`);
    return value;
  }),
  file: unary(aText, (path, { data }) => {
    const state = path === "" ? undefined : data.state({ kind: "file", path: path.trim() });
    return state === undefined ? "" : fromBytes(state.bytes);
  }),
  /** An address of this machine, such as `GetPrivateIP`. */
  sockaddr: unary(aText, (wanted) => expandAddressTemplate(`{{ ${wanted} }}`, interfaceAddresses())),
  executeTemplate: variadic(anything, { least: 1, most: 2 }, ([name, dot], { execute }) => execute(aText(name), dot)),
  scratch: nullary(({ scratch }) => scratch),
};
