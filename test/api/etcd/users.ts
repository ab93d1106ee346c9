// etcd's users and roles through the JSON gateway. Keys are Latin-1 text: one character a byte.
import { expect } from "bun:test";

export const prefix = (key: string) => ({
  key: btoa(key),
  range_end: btoa(key.slice(0, -1) + String.fromCharCode(key.charCodeAt(key.length - 1) + 1)),
});

export function gateway(url: string, token = "", tls = {}) {
  const headers = token === "" ? {} : { authorization: token };
  const call = async (path: string, body: object = {}) =>
    (await fetch(`${url}/v3/${path}`, { method: "POST", headers, body: JSON.stringify(body), tls })).json();
  const done = async (path: string, body: object = {}) => {
    const response = await call(path, body);
    expect([path, response.message]).toEqual([path, undefined]);
    return response;
  };
  return {
    call,
    done,
    /** The gRPC code of a write. */
    put: async (key: string): Promise<number> => (await call("kv/put", { key: btoa(key) })).code ?? 0,
    /** Undefined: the login failed. */
    logIn: async (name: string, password: string) => (await call("auth/authenticate", { name, password })).token,
    /** With a role of the same name for the keys below `NAME/`. */
    addUser: async (name: string, password = "") => {
      await done("auth/role/add", { name });
      if (name !== "root")
        await done("auth/role/grant", { name, perm: { permType: "READWRITE", ...prefix(`${name}/`) } });
      await done("auth/user/add", { name, password });
      await done("auth/user/grant", { user: name, role: name });
    },
  };
}
