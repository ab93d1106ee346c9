import { afterEach, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { konsul } from "./command.ts";

afterEach(stopAgents);

test("the API says that a name may be empty, only where the path ends with a slash", async () => {
  const { url } = await startAgent({});
  const remove = async (path: string) => {
    const response = await fetch(`${url}${path}`, { method: "DELETE" });
    return [response.status, (await response.text()).includes("it is empty")];
  };
  for (const path of ["/acl/tokens/", "/acl/policies/", "/machines/"]) expect(await remove(path)).toEqual([405, true]);
  for (const path of ["/cluster/leave/", "/deregister/"]) expect(await remove(path)).toEqual([404, true]);
  expect(await remove("/acl/tokens")).toEqual([405, false]);
  const deleted = await konsul(["acl", "token", "delete", ""], { url });
  expect(deleted).toMatchObject({ code: 2, problems: expect.stringContaining("not a name or an ID") });
});

test("a prefix without its slash, and a command without its --, get a hint", async () => {
  const token = "a-secret-of-at-least-32-characters";
  const { url } = await startAgent({ "acl.enabled": true, "acl.initial_management_token": token });
  const run = async (line: string, secret: string) => konsul([...line.split(" "), "--token", secret], { url });
  await run("acl policy set shop --rule kv:prefix:shop/:read,list,write,delete", token);
  const team = (await run("acl token create --policy shop", token)).out.trim();
  for (const line of ["kv list shop", "kv export shop", "kv delete shop --recurse --yes"])
    expect((await run(line, team)).problems).toContain('below "shop/", end the prefix with /');
  for (const line of ["kv list other/", "kv list", "kv get shop"]) {
    const { problems } = await run(line, team);
    expect(problems).toContain("permission_denied");
    expect(problems).not.toContain("end the prefix");
  }
  await run("kv put shop/port 80", team);
  for (const secret of [team, token])
    expect((await run("kv env shop/ printenv PORT", secret)).problems).toContain("If printenv is the command, put --");
  expect((await run("kv env shop/ shop/typo/", team)).problems).toMatch(/shop\/typo\/\s*$/);
});
