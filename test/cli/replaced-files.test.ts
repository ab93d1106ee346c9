// Replacing a file must not let anybody else read it.
import { lstatSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { konsul } from "./command.ts";

const { url, call } = await startAgent();
await call("PUT /kv/app/conf", "secret");
afterAll(stopAgents);

const template = join(temporaryFolder(), "template");
writeFileSync(template, '{{ key "app/conf" }}');

/** Each writes the key to the file `conf` of its working directory. */
const WRITERS = {
  "watch --template": ["watch", "--once", "--template", `${template}:conf`],
  "kv export --dir": ["kv", "export", "app/", "--dir", ".", "--overwrite"],
};

describe.each(Object.entries(WRITERS))("%s", (_, words) => {
  test.if(requires("setfacl", "getfacl")).each([
    ["its own ACL", "chmod 600 conf && setfacl -m u:65534:r conf"],
    ["no ACL, in a directory with a default one", "chmod 640 conf && setfacl -d -m u:65534:r ."],
  ])("keeps the permissions of a file with %s", async (__, setUp) => {
    const cwd = temporaryFolder();
    writeFileSync(join(cwd, "conf"), "old");
    await Bun.$`sh -c ${setUp}`.cwd(cwd);
    const permissions = async () => Bun.$`getfacl conf`.cwd(cwd).text();
    const [before, { ino }] = [await permissions(), lstatSync(join(cwd, "conf"))];
    expect((await konsul(words, { url, cwd })).code).toBe(0);
    expect([readFileSync(join(cwd, "conf"), "utf8"), await permissions()]).toEqual(["secret", before]);
    expect(lstatSync(join(cwd, "conf")).ino).not.toBe(ino);
  });
});

test("a template's output that is a link to a missing file is created where the link leads", async () => {
  const cwd = temporaryFolder();
  symlinkSync("private/conf", join(cwd, "conf"));
  // The directory would get the umask's mode, so it is not created.
  expect((await konsul(WRITERS["watch --template"], { url, cwd })).code).toBe(1);
  mkdirSync(join(cwd, "private"), { mode: 0o700 });
  expect((await konsul(WRITERS["watch --template"], { url, cwd })).code).toBe(0);
  expect(lstatSync(join(cwd, "conf")).isSymbolicLink()).toBe(true);
  expect(readFileSync(join(cwd, "private/conf"), "utf8")).toBe("secret");
});
