import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { defaultBuild } from "../executable.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, KONSUL, startAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { openNotifySocket } from "./notify-socket.ts";

afterEach(cleanUp);

/** How each program is started, and the sockets that systemd may name. */
const programs = {
  konsul: ["--dns-port", "0", "--checks-scripts"],
  consul: ["-dev", "-dns-port=0", "-enable-script-checks"],
};

for (const [program, flags] of Object.entries(programs))
  for (const kind of ["path", "abstract name"])
    test.if(requires("linux"))(
      `${program} agent tells the socket at a ${kind} of its start, reload and stop`,
      async () => {
        const folder = temporaryFolder();
        const executable = join(folder, program);
        symlinkSync(KONSUL, executable);
        const address = kind === "path" ? join(folder, "notify") : `@${folder}`;
        const manager = openNotifySocket(address);
        const [port, peers] = freePorts(2);
        const own =
          program === "konsul"
            ? [...flags, "--data-dir", join(folder, "data"), "--port", String(port)]
            : [...flags, `-http-port=${port}`, `-server-port=${peers}`];
        const agent = await startAgent(own, { NOTIFY_SOCKET: address }, { isReadyAwaited: false, executable });
        expect(await manager.next()).toBe("READY=1");
        const url = `http://127.0.0.1:${port}`;
        expect((await fetch(`${url}/health/ready`)).status).toBe(200);

        // A command of a check must not speak for the agent.
        const check = { Name: "env", Args: ["sh", "-c", "echo told=$NOTIFY_SOCKET."], Interval: "1s" };
        await fetch(`${url}/v1/agent/check/register`, { method: "PUT", body: JSON.stringify(check) });
        const output = async () => (await (await fetch(`${url}/v1/agent/checks`)).json()).env.Output;
        await until("the check has run", async () => (await output()).includes("told="));
        expect(await output()).toContain("told=.");

        agent.child.kill("SIGHUP");
        const [, since] = /^RELOADING=1\nMONOTONIC_USEC=(\d+)$/.exec(await manager.next()) ?? [];
        // Both clocks count from the start of the machine; the second one counts time asleep, too.
        const uptime = Number((await Bun.file("/proc/uptime").text()).split(" ")[0]) * 1_000_000;
        expect(Number(since)).toBeGreaterThan(0);
        expect(Number(since)).toBeLessThanOrEqual(uptime + 20_000);
        expect(await manager.next()).toBe("READY=1");
        const ended = agent.end("SIGTERM");
        expect([await manager.next(), await ended]).toEqual(["STOPPING=1", 0]);
        manager.close();
      },
    );

test("an agent without a service manager, or with an address that is none, starts and says so", async () => {
  const folder = temporaryFolder();
  const alone = await startAgent(["--data-dir", join(folder, "a"), "--dns-port", "0"]);
  expect(alone.log()).not.toContain("service manager");
  const wrong = await startAgent(["--data-dir", join(folder, "b"), "--dns-port", "0"], { NOTIFY_SOCKET: "notify" });
  expect(wrong.log()).toContain("The service manager is not told");
  if (!requires(defaultBuild())) return;
  const hardened = { NOTIFY_SOCKET: join(folder, "notify"), BUN_JSC_useJIT: "0" };
  const withoutJit = await startAgent(["--data-dir", join(folder, "c"), "--dns-port", "0"], hardened);
  expect(withoutJit.log()).toMatch(/MemoryDenyWriteExecute.*overcommit/);
});
