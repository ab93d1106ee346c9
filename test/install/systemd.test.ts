// The Debian package and the archive, each in a machine of its own: a container in which systemd is the first process.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { appendFileSync, chmodSync, existsSync } from "node:fs";
import { join } from "node:path";
import { versionOf } from "../../scripts/executable.ts";
import { packArchive, packDebian } from "../../scripts/packages.ts";
import { cleanUp, KONSUL, temporaryFolder } from "../e2e/agent-process.ts";
import { importBaseImage, engineStarted, startDockerEngine, DOCKER_NEEDS } from "../e2e/compose/docker-engine.ts";
import { testedBlock } from "../e2e/runbooks/pages.ts";
import { requires, unmet } from "../requires.ts";
import { until } from "../until.ts";

const ROOT = join(import.meta.dir, "..", "..");
const IMAGE = "konsul-test-systemd:latest";
const ARCHITECTURES = { x64: "amd64", arm64: "arm64" };
const HAS_FUSE = existsSync("/dev/fuse");

const needs = [...DOCKER_NEEDS, "dpkg-deb"];
const engine = unmet(...needs).length === 0 ? await startDockerEngine() : undefined;

/** What systemd needs to rule the container's own groups of processes, and nothing of this machine. */
const MACHINE = `--cgroupns=private --cap-add=SYS_ADMIN --env=container=docker
  --security-opt=seccomp=unconfined --security-opt=apparmor=unconfined --security-opt=systempaths=unconfined
  --tmpfs=/run --tmpfs=/run/lock --tmpfs=/tmp`.split(/\s+/);
const BOOT = `awk '$3 ~ /^cgroup/ { print $2 }' /proc/mounts | xargs -n 1 mount -o remount,rw,bind; exec /sbin/init`;

/** Runs a script in a machine, and gives what it prints. */
const on = async (name, script) => (await engine.run(["docker", "exec", name, "sh", "-ec", script])).trim();
const inside = async (script) => on("machine", script);
/** The state of a unit, also where `systemctl` calls it a failure. */
const state = async (question, unit = "konsul") => inside(`systemctl ${question} ${unit} || true`);
const install = async () => inside("dpkg --install /opt/konsul.deb 2>&1");

/** Waits until a check of this name passes. */
async function passes(name, check) {
  const body = JSON.stringify({ Name: name, Interval: "1s", ...check });
  const api = "http://127.0.0.1:8888/v1/agent";
  await inside(`curl -sf -X PUT -d '${body}' ${api}/check/register`);
  await until("the check passes", async () => JSON.parse(await inside(`curl -sf ${api}/checks`))[name].Status, {
    equals: "passing",
  });
}

let built;
let debianPackage;

/** Starts a machine that has the package's file. */
async function boot(name, flags) {
  const own = [`--name=${name}`, `--hostname=${name}`, ...flags];
  await engine.run(["docker", "run", "--detach", ...own, ...MACHINE, IMAGE, "sh", "-c", BOOT]);
  await engine.run(["docker", "cp", debianPackage, `${name}:/opt/konsul.deb`]);
  await untilBooted(name);
}

async function reboot(name) {
  await on(name, "systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl poweroff");
  await engine.run(["docker", "wait", name]);
  await engine.run(["docker", "start", name]);
  await untilBooted(name);
}

async function untilBooted(name) {
  await until(`systemd has started on ${name}`, async () => on(name, "systemctl is-system-running || true"), {
    is: (said) => ["running", "degraded"].includes(said),
  });
}

async function installArchive(name, archive) {
  await engine.run(["docker", "cp", archive, `${name}:/opt/konsul.tar.gz`]);
  await on(name, `cd /opt; tar -xzf konsul.tar.gz; cd konsul-*/\n${testedBlock("production.md", "archive")}`);
  expect(await on(name, "konsul health --ready > /dev/null; systemctl is-enabled konsul")).toBe("enabled");
}

/** What push.sh does on a host. */
async function push(name, file, action) {
  await on(name, `install -o konsul -m 600 /root/prod/${file} /etc/konsul/konsul.yaml; systemctl ${action} konsul`);
}

afterAll(async () => engine?.stop());

describe.if(requires(...needs, engineStarted(engine)))("the Debian package under systemd", () => {
  beforeAll(async () => {
    await importBaseImage(engine, IMAGE, ["systemd-sysv", "adduser", "curl", "procps", "dbus"]);
    const debian = ARCHITECTURES[process.arch];
    const [folder, version] = [temporaryFolder(), versionOf(ROOT)];
    built = { root: ROOT, folder, executable: KONSUL, version, name: "linux", os: "linux", cpu: "", debian };
    debianPackage = join(folder, packDebian(built));
    await boot("machine", ["--network=none", ...(HAS_FUSE ? ["--device=/dev/fuse"] : [])]);
  }, 1_200_000);
  afterAll(async () => {
    await engine.run(["docker", "rm", "--force", "machine"]);
    await cleanUp();
  });

  test("its agent runs at once, keeps a key over a restart, and takes over settings", async () => {
    const checks = "KONSUL_CHECKS_SCRIPTS=true\\nKONSUL_CHECKS_ALLOW=127.0.0.0/8\\n";
    await inside(`install -d /etc/konsul; printf '${checks}' > /etc/konsul/environment`);
    await install();
    await inside("test ! -e /mnt/backup");
    await inside("konsul health --ready; konsul kv put first key; systemctl reload konsul; systemctl restart konsul");
    expect(await inside("konsul kv get first")).toBe("key");
    expect(await state("show --property=NRestarts,ActiveState")).toBe("NRestarts=0\nActiveState=active");
    expect(await inside("journalctl -u konsul")).toContain("Configuration reloaded");
    // The unit's sandbox lets the agent execute itself with the runtime's options.
    expect(await inside("runuser -u konsul cat /proc/$(systemctl show -P MainPID konsul)/environ")).toContain(
      "BUN_JSC_",
    );
  });

  test("its agent runs scripts and asks servers, and the timer's job saves a backup", async () => {
    await passes("script", { Args: ["sh", "-c", "ls / && test $(id -un) = konsul"] });
    await passes("http", { HTTP: "http://127.0.0.1:8888/health/live" });
    await inside("systemctl start konsul-backup.service");
    const inspected = await inside("konsul snapshot inspect --json /var/lib/konsul-backup/*.konsul");
    expect(JSON.parse(inspected)).toMatchObject({ keys: 1 });
  });

  const DROP_INS = "/etc/systemd/system/konsul.service.d";
  const backUpTo = async (directory, ...more) =>
    inside(`install -d -o konsul ${directory}; mkdir -p ${DROP_INS}
      printf '%s\\n' '[Service]' 'Environment=KONSUL_BACKUP_URL=file://${directory} KONSUL_BACKUP_ENCRYPT=false' ${more.join(" ")} > ${DROP_INS}/backup.conf
      systemctl daemon-reload; systemctl restart konsul`);
  const endBackup = async (directory) =>
    inside(`konsul cluster wait --backup; ls ${directory}/*/snapshots/*
      rm -r ${DROP_INS}; systemctl daemon-reload; systemctl restart konsul; rm -r ${directory}`);

  test.each(["/mnt/backup", "/srv/backup"])("continuous backup to %s needs no ReadWritePaths", async (directory) => {
    await backUpTo(directory);
    await endBackup(directory);
  });

  test("continuous backup needs no ReadWritePaths where /mnt is a link into /var, as on CoreOS", async () => {
    await inside("mv /mnt /var/mnt; ln -s var/mnt /mnt");
    await backUpTo("/mnt/backup");
    await endBackup("/mnt/backup");
    await inside("rm /mnt; mv /var/mnt /mnt");
  });

  test("a drop-in that lowers ProtectSystem still permits a directory below /var", async () => {
    await backUpTo("/var/backups/konsul", "ProtectSystem=full");
    await endBackup("/var/backups/konsul");
  });

  test.each([
    ["/var/lib/backups", []],
    ["/srv/strict", ["ProtectSystem=strict"]],
  ])(
    "continuous backup to %s with %j names the read-only file system, and works with ReadWritePaths",
    async (directory, more) => {
      await backUpTo(directory, ...more);
      await until("the status has the cause", async () => inside("konsul backup status 2>&1 || true"), {
        is: (said) => /read-only.*ReadWritePaths/is.test(said),
      });
      await backUpTo(directory, ...more, `ReadWritePaths=${directory}`);
      await endBackup(directory);
    },
  );

  test("its agent cannot change the nightly backups, which belong to its user", async () => {
    const script = "cd /var/lib/konsul-backup && test -O *.konsul && ! rm *.konsul && ! touch new";
    await passes("nightly", { Args: ["sh", "-c", script] });
  });

  test("the unit runs nothing as root", async () => {
    // A program in the agent's PATH may belong to anybody.
    const users = await inside(`mkdir -m 777 /opt/own; mkdir ${DROP_INS}
      trap 'rm -r /opt/own ${DROP_INS}; systemctl daemon-reload; systemctl restart konsul' EXIT
      for name in rm ln stat timeout; do printf '#!/bin/sh\\nid -un >> /opt/own/users\\n' > /opt/own/$name; done
      chmod 755 /opt/own/*; install -m 666 /dev/null /opt/own/users
      printf '[Service]\\nEnvironment=PATH=/opt/own:/usr/bin:/bin\\n' > ${DROP_INS}/path.conf
      systemctl daemon-reload; systemctl restart konsul; systemctl reload konsul; cat /opt/own/users`);
    expect(users).not.toContain("root");
    expect(await inside("systemctl cat konsul")).not.toMatch(/^(?:Exec\w+=[-@:]*[+!]|PermissionsStartOnly)/m);
  });

  test("a drop-in has the variables of its own directories to itself", async () => {
    const seen = await inside(`dropIns=/etc/systemd/system/konsul.service.d; mkdir $dropIns
      trap 'rm -r $dropIns; systemctl daemon-reload; systemctl restart konsul' EXIT
      printf '%s\\n' '[Service]' RuntimeDirectory=own CacheDirectory=own LogsDirectory=own > $dropIns/own.conf
      systemctl daemon-reload; systemctl restart konsul
      runuser -u konsul cat /proc/$(systemctl show -P MainPID konsul)/environ | tr '\\0' '\\n' | grep /own | sort`);
    expect(seen.split("\n")).toEqual([
      "CACHE_DIRECTORY=/var/cache/own",
      "LOGS_DIRECTORY=/var/log/own",
      "RUNTIME_DIRECTORY=/run/own",
    ]);
  });

  // Nobody serves these file systems, so a call hangs while their descriptor is open, and fails afterwards.
  test.if(requires(["/dev/fuse", HAS_FUSE])).each([
    ["is disconnected", ",allow_other", "exec 7<&-"],
    ["is private to another user", "", ""],
    ["hangs", ",allow_other", ""],
  ])("its agent reloads and restarts beside a mount at /mnt/backup that %s", async (_, options, afterMount) => {
    const value = await inside(`mkdir /mnt/backup; systemctl restart konsul
      trap 'exec 7<&-; umount -l /mnt/backup; rmdir /mnt/backup' EXIT
      exec 7<>/dev/fuse
      mount -i -t fuse -o fd=7,rootmode=40000,user_id=1000,group_id=1000${options} sick /mnt/backup
      ${afterMount}
      systemctl reload konsul; systemctl restart konsul; konsul kv get first`);
    expect(value).toBe("key");
  });

  test("a start is done at an address of its own, too, and a wrong setting ends it for good", async () => {
    await inside("echo KONSUL_PORT=9999 >> /etc/konsul/environment; systemctl restart konsul");
    expect(await inside("konsul kv get first --http-addr http://127.0.0.1:9999")).toBe("key");
    await inside("echo KONSUL_PORT=none >> /etc/konsul/environment; systemctl restart konsul || true");
    expect(await state("show --property=NRestarts,ActiveState")).toBe("NRestarts=0\nActiveState=failed");
    await inside("sed -i /PORT/d /etc/konsul/environment; systemctl restart konsul");
  });

  test("an upgrade restarts the agent, and leaves alone what its owner has changed, stopped or disabled", async () => {
    const pid = await state("show --property=MainPID");
    await inside("chown konsul /etc/konsul/services; chmod 700 /etc/konsul/services");
    await install();
    expect(await inside("stat -c '%U %a' /etc/konsul/services")).toBe("konsul 700");
    expect(await state("show --property=MainPID")).not.toBe(pid);
    await inside("systemctl stop konsul");
    await install();
    expect([await state("is-enabled"), await state("is-active")]).toEqual(["enabled", "inactive"]);
    await inside("systemctl disable konsul");
    await install();
    expect([await state("is-enabled"), await state("is-active")]).toEqual(["disabled", "inactive"]);
    await inside("dpkg --remove konsul");
    await install();
    expect([await state("is-enabled"), await state("is-active")]).toEqual(["disabled", "inactive"]);
    await inside("systemctl enable konsul; dpkg --remove konsul");
    await install();
    expect([await state("is-enabled"), await state("is-active")]).toEqual(["enabled", "active"]);
  });

  test("an executable in /usr/local/bin is the one that runs, as on the command line", async () => {
    const own = '#!/bin/sh\\nKONSUL_PORT=9999 exec /usr/bin/konsul "$@"\\n';
    await inside(`printf '${own}' > /usr/local/bin/konsul; chmod 755 /usr/local/bin/konsul; systemctl restart konsul`);
    expect(await inside("/usr/bin/konsul kv get first --http-addr http://127.0.0.1:9999")).toBe("key");
    expect(await install()).toContain("/usr/local/bin/konsul");
    await inside("rm /usr/local/bin/konsul; systemctl restart konsul; konsul health --ready");
  });

  test("a unit of Consul starts the executable under the name consul", async () => {
    const start = "ExecStart=/usr/bin/consul agent -config-dir=/etc/consul.d";
    const reload = "ExecReload=/bin/kill --signal HUP $MAINPID";
    const unit = ["[Service]", "Type=notify", "User=konsul", "StateDirectory=consul", start, reload];
    const settings = 'server = true\nbootstrap_expect = 1\nbind_addr = "127.0.0.1"\ndata_dir = "/var/lib/consul"\n';
    await inside(`systemctl stop konsul; ln -s konsul /usr/bin/consul; mkdir /etc/consul.d
      printf '${unit.join("\\n")}\\n' > /etc/systemd/system/consul.service
      printf '${settings.replaceAll("\n", "\\n")}' > /etc/consul.d/consul.hcl
      systemctl daemon-reload; systemctl start consul; consul kv put a b; systemctl reload consul`);
    expect(await inside("consul kv get a")).toBe("b");
    expect(await state("show --property=NRestarts,ActiveState", "consul")).toBe("NRestarts=0\nActiveState=active");
    await inside("systemctl stop consul");
  });

  test("the unit runs each documented role, and a client agent leaves at a shutdown but not at a restart", async () => {
    // A copy of the unit for each role. The server stops last, so that it sees the others leave.
    const role = async (name, command, environment = "") =>
      inside(`cp /lib/systemd/system/konsul.service /etc/systemd/system/role-${name}.service
        mkdir -p /etc/systemd/system/role-${name}.service.d
        printf '%s\\n' '[Unit]' '${name === "server" ? "" : "After=role-server.service"}' '[Service]' StateDirectory= \\
          StateDirectory=role-${name} EnvironmentFile= 'Environment=${environment}' ExecStart= \\
          'ExecStart=${command} ${command.startsWith("consul") ? "-" : "--"}data-dir /var/lib/role-${name}' \\
          > /etc/systemd/system/role-${name}.service.d/role.conf
        systemctl daemon-reload; systemctl start role-${name}`);
    const server = "--raft --bootstrap --raft-bind-addr 127.0.0.1:7000 --host 0.0.0.0 --dns-port 8653 --insecure";
    await role("server", `konsul agent ${server} --join-token consul`);
    await role(
      "client",
      "konsul agent --client --join 127.0.0.1:7000 --join-token consul --port 8889 --node-name native",
    );
    await role("consul", "consul agent -retry-join 127.0.0.1:7000 -node files -dns-port 8601");
    const members = async (api = "127.0.0.1:8888") =>
      JSON.parse(await inside(`curl -sf ${api}/v1/catalog/nodes`)).map(({ Node }) => Node);
    for (const api of ["127.0.0.1:8888", "127.0.0.1:8889", "127.0.0.1:8500"])
      await until(`${api} lists both client agents`, async () => members(api), {
        is: (names) => names.includes("native") && names.includes("files"),
      });
    expect(await inside("cat /proc/net/udp")).toContain(`0100007F:${(8653).toString(16).toUpperCase()}`);
    await inside("systemctl stop role-client");
    expect(await members()).toContain("native");
    await inside("systemctl start role-client");
    for (const name of ["server", "client", "consul"])
      expect(await state("show --property=NRestarts,ActiveState", `role-${name}`)).toBe(
        "NRestarts=0\nActiveState=active",
      );
    await reboot("machine");
    await inside("systemctl stop konsul");
    await inside("systemctl start role-server");
    const log = await inside("journalctl --unit='role-*' --unit=dbus --lines=60");
    expect(await members(), log).toHaveLength(1);
    await inside("systemctl stop role-server; rm -r /etc/systemd/system/role-*");
  });

  describe("the guide, with the archive on the servers and the package on the application hosts", () => {
    const [serverCount, clientCount] = unmet("--long").length === 0 ? [3, 2] : [1, 1];
    const names = Array.from({ length: serverCount + clientCount }, (_, at) => `host-${at}`);
    const servers = names.slice(0, serverCount);
    const client = names.at(-1);
    const admin = async (script, name = servers[0]) => on(name, `cd /root; . prod/admin.env; ${script}`);

    beforeAll(async () => {
      const addresses = names.map((_, at) => `10.252.0.${10 + at}`);
      const [out, store] = [join(temporaryFolder(), "prod"), temporaryFolder()];
      chmodSync(store, 0o755);
      await engine.run([KONSUL, "init", `--servers=${addresses.slice(0, serverCount).join()}`, `--out=${out}`]);
      appendFileSync(join(out, "client.yaml"), "machine: { services: [/etc/konsul/services] }\n");
      await engine.run(["docker", "network", "create", "--subnet=10.252.0.0/24", "cluster"]);
      const archive = join(built.folder, packArchive(built));
      for (const [at, name] of names.entries()) {
        const isServer = at < serverCount;
        const mounts = [`--volume=${out}:/root/prod`, ...(isServer ? [`--volume=${store}:/mnt/backup`] : [])];
        await boot(name, ["--network=cluster", `--ip=${addresses[at]}`, ...mounts]);
        if (isServer) await installArchive(name, archive);
        else await on(name, "dpkg --install /opt/konsul.deb");
        await push(name, isServer ? "server.yaml" : "client.yaml", "restart --no-block");
      }
      await admin(`konsul cluster wait --voters ${serverCount} --machines ${clientCount} --timeout 120s`);
    }, 600_000);
    afterAll(async () => {
      await engine.run(["docker", "rm", "--force", ...names]);
      await engine.run(["docker", "network", "rm", "cluster"]);
    });

    test("the files of konsul init make a cluster, with the unit as it is", async () => {
      await admin("konsul kv put a b --http-addr http://127.0.0.1:8888 --timeout 60s", client);
      expect(await admin("konsul kv get a --consistent --timeout 60s", client)).toBe("b");
      expect(JSON.parse(await admin("konsul cluster status --json || true", client)).security).toEqual([]);
      for (const name of names)
        await until(`the unit is active on ${name}`, async () => on(name, "systemctl show -P ActiveState konsul"), {
          equals: "active",
        });
      expect(await on(client, "cat /var/lib/konsul/audit.log")).toContain('"keys":["a"]');
    });

    test("both installations have the directory for services, and the agent reads it", async () => {
      for (const name of names) await on(name, "runuser -u konsul ls /etc/konsul/services");
      const service = '{ name: declared, port: 80, token: "$KONSUL_TOKEN" }';
      await admin(`cat > /etc/konsul/services/declared.yaml << END\n${service}\nEND`, client);
      await admin("konsul cluster wait --service declared --timeout 120s");
    });

    test("the backup to a directory needs no change of the unit, whose /etc and /var/lib stay read-only", async () => {
      // The containers have no SSH. The first server is the admin host, and the test restarts each server.
      const [before, after] = testedBlock("first-month.md", "backup").split(/^sh roll\.sh .*$/m);
      await admin(`ssh() { sh -c "$2"; }\n${before}`);
      for (const name of servers) await push(name, "server.yaml", "restart");
      await admin(after);
      const mounts = "cat /proc/$(systemctl show -P MainPID konsul)/mounts";
      const readOnly = Array.from((await on(servers[0], mounts)).matchAll(/^\S+ (\S+) \S+ ro,/gm), ([, path]) => path);
      expect(readOnly).toEqual(expect.arrayContaining(["/etc", "/usr", "/var/lib"]));
    });

    test("a machine's maintenance outlasts its reboot", async () => {
      const passing = async () => JSON.parse(await admin("konsul service get declared --json")).instances[0].status;
      await admin(`konsul machine maintenance ${client} --enable --yes`);
      await until(
        "the agent has the maintenance",
        async () => admin(`curl -sH "X-Consul-Token: $KONSUL_TOKEN" 127.0.0.1:8888/v1/agent/checks`, client),
        {
          is: (said) => said.includes("_node_maintenance"),
        },
      );
      await reboot(client);
      await admin(`konsul cluster wait --machines ${clientCount} --timeout 120s`);
      await until("the service is back", async () => admin("konsul service list"), {
        is: (said) => said.includes("declared"),
      });
      expect(await passing()).toBe("critical");
      await admin(
        `konsul machine maintenance ${client} --disable; konsul cluster wait --service declared --timeout 120s`,
      );
    });

    test("push.sh reads the outcome of a reload from the journal", async () => {
      const said = await admin(`mkdir /opt/work; cd /opt/work; konsul scripts; konsul tls rotate /root/prod --out next
        printf '#!/bin/sh\\nexec sh -c "$2"\\n' > ssh; chmod 755 ssh; PATH=$PWD:$PATH
        sh push.sh next/server.yaml reload here 2>&1 || cmp /root/prod/server.yaml /etc/konsul/konsul.yaml
        { cat /root/prod/server.yaml; echo 'etcd: { port: 2379 }'; } > more.yaml
        sh push.sh more.yaml reload here 2>&1`);
      expect(said).toMatch(/here was not changed.*need a restart.*etcd\.port/s);
    });

    test("an application starts with its cached keys after a reboot without servers", async () => {
      await admin(
        `konsul acl policy set shop --rule kv:prefix:shop/:read,list
        konsul kv put shop/default/db/host localhost; konsul kv put shop/prod/db/host db-1.internal
        mkdir /etc/shop /opt/shop; konsul acl token create --policy shop > /etc/shop/token
        printf '#!/bin/sh\\necho $DB_HOST > /run/shop; exec sleep infinity\\n' > /opt/shop/server; chmod 755 /opt/shop/server
        cat > /etc/systemd/system/shop.service << 'END'\n${testedBlock("applications.md", "shop.service")}\nEND
        systemctl enable --now shop`,
        client,
      );
      const hasItsKeys = async () =>
        until("the application has its keys", async () => on(client, "cat /run/shop || true"), {
          equals: "db-1.internal",
        });
      await hasItsKeys();
      for (const name of servers) await engine.run(["docker", "kill", name]);
      // A reboot empties /run.
      await reboot(client);
      await hasItsKeys();
    });
  });

  test("a purge leaves the data alone, and nothing else", async () => {
    await inside("dpkg --purge konsul");
    const left = "find / -xdev -path /proc -prune -o -name '*konsul*' ! -path '/var/lib/*/*' -print | sort";
    expect(await inside(left)).toBe("/opt/konsul.deb\n/var/lib/konsul\n/var/lib/konsul-backup");
  });
});
