// Both command lines, and templates, with a linked datacenter.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { temporaryFolder } from "../api/agent.ts";
import { register, startTapped } from "../api/cross-datacenter/tapped.ts";
import { until, untilLogged } from "../until.ts";
import { konsul as run, startCommand } from "./command.ts";
import { logOf } from "./command-log.ts";

const { east, west, machine, tap } = await startTapped();
for (const [site, agent] of Object.entries({ east, west })) {
  await register(agent, "web", `in-${site}`);
  await register(agent, `only-${site}`, `in-${site}`);
  await agent.call("PUT /kv/app/site", site);
}
const folder = temporaryFolder();
const konsul = async (line: string) => run(line.split(" "), { url: machine.url, cwd: folder });
const consul = async (line: string) =>
  run(line.split(" "), { argv0: "consul", cwd: folder, environment: { CONSUL_HTTP_ADDR: machine.url } });

test("konsul's commands take --datacenter, and so do those that they suggest", async () => {
  expect((await konsul("kv get app/site --datacenter west")).out.trim()).toBe("west");
  expect((await konsul("service list --datacenter west")).out).toContain("only-west");
  await konsul("kv put old/a 1 --datacenter west");
  expect([(await west.call("GET /kv/old/a")).status, (await east.call("GET /kv/old/a")).status]).toEqual([200, 404]);
  expect((await konsul("kv move old/ new/ --datacenter west")).problems).toMatch(/konsul kv .* --datacenter west/);
  expect((await konsul("lock --datacenter west job -- true")).code).toBe(0);
  expect(tap.seen.some(({ url }) => url.startsWith("/sessions"))).toBe(true);
});

test("keys of another datacenter are exported to files, and synced from them", async () => {
  await konsul("kv export app --dir config --datacenter west");
  expect((await konsul("kv sync config synced --yes --datacenter west")).problems).toMatch(
    /Undo: .* --datacenter west/,
  );
  expect([(await west.call("GET /kv/synced/site?raw")).text, (await east.call("GET /kv/synced/site")).status]).toEqual([
    "west",
    404,
  ]);
});

test("a past state of another datacenter is promoted there", async () => {
  const index = (await west.call("PUT /kv/staging/port", "80")).body.modify_index;
  await west.call("PUT /kv/staging/port", "81");
  const line = `kv sync --from-keys staging prod --source-at ${index} --yes --datacenter west`;
  expect(await konsul(line)).toMatchObject({ code: 0 });
  expect((await west.call("GET /kv/prod/port?raw")).text).toBe("80");
});

test("a name without a link, an empty one, and a command about the agent are rejected", async () => {
  for (const line of ["kv get app/site", "watch --template in:out --once"])
    expect(await konsul(`${line} --datacenter north`)).toMatchObject({
      code: 1,
      out: "",
      problems: expect.stringContaining('"north"'),
    });
  for (const line of ["kv get app/site --datacenter=", "leave --datacenter west"])
    expect((await konsul(line)).code).toBe(2);
});

test("each function of a template reads the datacenter that it names", async () => {
  const line = (at: string, site: string) =>
    `{{ key "app/site${at}" }} {{ range ls "app${at}" }}{{ .Value }}{{ end }} {{ range service "web${at}" }}{{ .Node }}{{ end }} ` +
    `{{ range services "${at}" }}{{ if eq .Name "only-${site}" }}listed{{ end }}{{ end }} ` +
    `{{ range nodes "${at}" }}{{ if eq .Node "in-${site}" }}listed{{ end }}{{ end }} {{ (node "in-${site}${at}").Node.Datacenter }}\n`;
  writeFileSync(
    join(folder, "in"),
    `${line("@west", "west")}${line("@east", "east")}{{ key "app/site" }} {{ datacenters }}`,
  );
  for (const [flag, own] of [
    ["", "east"],
    [" --datacenter west", "west"],
  ]) {
    expect((await konsul(`watch --template in:out --once${flag}`)).code).toBe(0);
    expect(readFileSync(join(folder, "out"), "utf8")).toBe(
      `west west in-west listed listed west\neast east in-east listed listed east\n${own} [east west]`,
    );
  }
});

test("consul's commands take -datacenter", async () => {
  expect((await consul("catalog datacenters")).out).toBe("east\nwest\n");
  expect((await consul("kv get -datacenter west app/site")).out).toBe("west\n");
  expect((await consul("watch -datacenter west -type service -service web")).out).toContain("in-west");
  expect((await consul("lock -datacenter west locked true")).code).toBe(0);
  expect((await consul("event -datacenter west -name deploy")).code).toBe(0);
  expect((await consul("snapshot save -datacenter west -append-filename dc b.snap")).code).toBe(0);
  expect(readFileSync(join(folder, "b-west.snap")).length).toBeGreaterThan(0);
  expect((await consul("members -datacenter west")).problems).toContain("not forwarded");
});

test("no command repeats a write whose outcome is unknown", async () => {
  tap.reset();
  tap.instead = (incoming) => incoming.socket.destroy();
  for (const result of [await konsul("kv put a 1 --datacenter west"), await consul("kv put -datacenter west a 1")])
    expect(result).toMatchObject({ code: 1, problems: expect.stringContaining("outcome is unknown") });
  expect(tap.seen).toHaveLength(2);
});

test("datacenters true omits a datacenter while it is down", async () => {
  tap.reset();
  writeFileSync(
    join(folder, "up.in"),
    '{{ datacenters }}{{ range datacenters true }} {{ key (print "app/site@" .) }}{{ end }}',
  );
  writeFileSync(join(folder, "up"), "");
  await using _ = startCommand(["watch", "--template", "up.in:up"], { url: machine.url, cwd: folder });
  const untilRendered = async (equals: string) =>
    until("the file is rendered", () => readFileSync(join(folder, "up"), "utf8"), { equals });
  await untilRendered("[east west] east west");
  tap.instead = (incoming) => incoming.socket.destroy();
  await untilRendered("[east west] east");
  tap.reset();
  await untilRendered("[east west] east west");
});

// The last test, as it removes the link.
test("a template over the datacenters survives an unlink, and one that names the datacenter says so", async () => {
  const start = (name: string, text: string, url: string) => {
    writeFileSync(join(folder, `${name}.in`), text);
    writeFileSync(join(folder, name), "");
    return startCommand(["watch", "--template", `${name}.in:${name}`], { url, cwd: folder });
  };
  const untilRendered = async (names: readonly string[], equals: string) => {
    for (const name of names) await until(name, () => readFileSync(join(folder, name), "utf8"), { equals });
  };
  const pairs = '{{ range datacenters }}{{ range ls (print "app@" .) }}{{ .Value }} {{ end }}{{ end }}';
  const keys = '{{ range datacenters true }}{{ key (print "app/site@" .) }} {{ end }}';
  await using running = new AsyncDisposableStack();
  running.use(start("at-server", pairs, east.url));
  running.use(start("at-machine", pairs, machine.url));
  running.use(start("keys", keys, machine.url));
  await using named = start("named", '{{ key "app/site@east" }} {{ key "app/site@west" }} ', east.url);
  await untilRendered(["at-server", "at-machine", "keys", "named"], "east west ");
  expect((await east.call("DELETE /datacenters/west")).status).toBe(200);
  await untilRendered(["at-server", "at-machine", "keys"], "east ");
  await untilLogged({ log: logOf(named) }, /named stays as it is: .*datacenter west/);
  await untilRendered(["named"], "east west ");
});
