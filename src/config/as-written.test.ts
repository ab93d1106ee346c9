import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "bun:test";
import { misspeltCliVariables, misspeltSettingVariables } from "./environment.ts";
import { loadConfig } from "./load-config.ts";
import { flagOf, variableOf } from "./setting.ts";
import { SETTINGS } from "./settings.ts";
import type { Sources } from "./sources.ts";

function load(sources: Partial<Sources>) {
  return loadConfig({ flags: new Map(), environment: {}, ...sources });
}

function loaded(sources: Partial<Sources>) {
  const config = load(sources);
  if (!config.ok) throw new Error(JSON.stringify(config.error));
  return config.value;
}

function inFile(text: string) {
  return { file: { name: "k.yaml", text } };
}

describe("a value is taken as it was written", () => {
  test("texts that look like numbers stay as they are", () => {
    const config = loaded(inFile("raft:\n  node_id: 007\n  node_name: 1e3\n  zone: 1.10\n"));
    expect([config.raft.nodeId, config.raft.nodeName, config.raft.zone]).toEqual(["007", "1e3", "1.10"]);
  });

  test("numbers and switches may have every form that YAML knows", () => {
    const config = loaded(inFile("port: 0x1F\nlimits: {page: 1e3}\ntracing: {sample_ratio: 5e-1}\ninsecure: True\n"));
    expect([config.port, config.limits.page, config.tracing.sampleRatio, config.isInsecure]).toEqual([
      31,
      1000,
      0.5,
      true,
    ]);
  });

  test("words and units may have any case, and sizes the form of Kubernetes", () => {
    const { limits, logLevel } = loaded({
      environment: { KONSUL_LOG_LEVEL: "WARN", KONSUL_LIMITS_MAX_VALUE_BYTES: "1Ki" },
    });
    expect([logLevel, limits.valueBytesMax]).toEqual(["warn", 1024]);
    for (const [size, bytes] of [
      ["10b", 10],
      ["1 kib", 1024],
      ["1.5KiB", 1536],
      ["1.1KB", 1100],
    ])
      expect(loaded({ flags: new Map([["limit-max-value-bytes", [String(size)]]]) }).limits.valueBytesMax).toBe(
        Number(bytes),
      );
    expect(load({ environment: { KONSUL_LIMITS_MAX_VALUE_BYTES: "1m" } }).ok).toBe(false);
  });

  test("the spellings of other programs are understood, and their names lead to the setting", () => {
    const { acl, logLevel, raft } = loaded(
      inFile(
        "acl.enabled: yes\nlog_level: warning\nraft: {join_tokens: [a], join_addresses: [10.0.1.10, a.b, 'b:1', '::1', '[::2]']}",
      ),
    );
    expect([acl.isEnabled, logLevel]).toEqual([true, "warn"]);
    expect(raft.joinAddresses).toEqual(["10.0.1.10:7000", "a.b:7000", "b:1", "[::1]:7000", "[::2]:7000"]);
    expect(loaded(inFile("acl.enabled: Off")).acl.isEnabled).toBe(false);
    expect(
      load(inFile("retry_join: [a]\n\nbind_addr: a\nraft:\n  trailing_logs: x")).error.map((one) => one.message),
    ).toEqual([
      "is not a setting (did you mean raft.join_addresses?) (line 1)",
      "is not a setting (did you mean raft.bind_addr?) (line 3)",
      'must be a whole number: current value is "x" (line 5)',
    ]);
  });

  test("a comma within an entry of a list of secrets belongs to the secret", () => {
    expect(loaded(inFile('raft: {join_tokens: ["pa,ss", 0123]}')).raft.joinTokens).toEqual(["pa,ss", "0123"]);
    expect(loaded(inFile("raft: {join_addresses: ['a:1,b:1']}")).raft.joinAddresses).toEqual(["a:1", "b:1"]);
  });

  const SECRETS = SETTINGS.filter(({ isSecret, kind, key }) => isSecret && kind !== "pem" && key !== "checks.commands");
  const problemsOf = (sources, source: string) =>
    (load(sources).error ?? [])
      .filter((one) => one.source === source)
      .map(({ message }) => message)
      .join();

  test.each(SECRETS)("$key takes nothing empty, and no quotes or comment from a flag or variable", (setting) => {
    const { key, isRepeatable } = setting;
    for (const value of isRepeatable ? ['[""]', '[" "]', '[a, ""]'] : ['""', '" "'])
      expect(load(inFile(`${key}: ${value}`)).error).toContainEqual({
        source: expect.stringContaining(key),
        message: expect.stringMatching(/empty/),
      });
    for (const value of ['""', '"s3cret"', "'s3cret'", "“s3cret”", "s3cret # old"]) {
      const [variable, flag] = [variableOf(setting), flagOf(setting)];
      const problems = [
        problemsOf({ environment: { [variable]: value } }, variable),
        problemsOf({ flags: new Map([[flag, [value]]]) }, `--${flag}`),
      ];
      const expected = expect.stringMatching(/^must not be (in quotes|followed by a comment): .*"\(secret\)"$/);
      expect([value, problems]).toEqual([value, [expected, expected]]);
    }
    expect(load({ environment: { [variableOf(setting)]: "" } }).ok).toBe(true);
  });

  test("an empty bootstrap token is no token where ACLs are decided", () => {
    for (const enabled of [true, false])
      expect(loaded(inFile(`acl: {enabled: ${enabled}, initial_management_token: ""}`)).acl.isEnabled).toBe(enabled);
  });

  test("typographic quotes and slashes stay in straight quotes, comments, URLs and patterns", () => {
    const text = `\uFEFF# “note” // here\r\nraft.join_tokens: ["“a” // b"] # “c”\r\nnode_meta: {a: Zürich, b: /*/config, c: "x"}\r\nhttp.cors_origins: https://a.example\r\n`;
    const { raft, nodeMeta } = loaded(inFile(text));
    expect([raft.joinTokens, nodeMeta]).toEqual([["“a” // b"], { a: "Zürich", b: "/*/config", c: "x" }]);
    expect(loaded({ environment: { KONSUL_RAFT_JOIN_TOKEN: `a"b#c//d` } }).raft.joinTokens).toEqual([`a"b#c//d`]);
  });

  test("blanks and line ends around a variable belong to no value", () => {
    const { logLevel, hosts } = loaded({ environment: { KONSUL_LOG_LEVEL: "debug\r", KONSUL_HOST: " 127.0.0.1\r" } });
    expect([logLevel, hosts]).toEqual(["debug", ["127.0.0.1"]]);
  });

  test("quotes, blanks, control characters and letters of another encoding make no other directory", () => {
    for (const value of [
      '"/var/lib/konsul"',
      "'a'",
      "“/var/lib/konsul”",
      "/var/lib/konsul # the data",
      "/var/lib/konsul // the data",
      "~/konsul",
      "~",
      "$HOME/konsul",
      "${DATA}/konsul",
      "/data/$(POD_NAME)",
      "./Z\uFFFDrich",
      "/data\r",
      "/data ",
      "/da\tta",
    ]) {
      for (const name of ["KONSUL_DATA_DIR", "KONSUL_TLS_CERT_FILE"]) {
        const config = load({ environment: { [name]: value } });
        expect([value, config.ok ? [] : config.error.map(({ source }) => source)]).toEqual([value, [name]]);
      }
    }
    expect(loaded({ environment: { KONSUL_DATA_DIR: "./my data$/~x" } }).dataDir).toBe("./my data$/~x");
    const origins = load({ environment: { KONSUL_HTTP_CORS_ORIGINS: '"https://a.example, https://b.example"' } });
    expect(origins.ok).toBe(false);
  });

  test("a directory that release 0.1.0 made by such a path is pointed out, as the data are there", () => {
    const folder = mkdtempSync(join(tmpdir(), "konsul-quoted-"));
    const quoted = `${folder}/data `;
    mkdirSync(quoted);
    const config = load({ environment: { KONSUL_DATA_DIR: quoted } });
    expect(config.ok ? "" : config.error[0]?.message).toContain("move its contents to the intended path");
    rmSync(folder, { recursive: true });
  });

  test("a message shows characters that cannot be seen", () => {
    const config = load({ environment: { KONSUL_RAFT_ZONE: "a\u0007b" } });
    expect(config.ok ? "" : config.error[0]?.message).toContain(String.raw`"a\u0007b"`);
  });
});

test("a file of join tokens that cannot be used is an error, as without a token the node never joins", () => {
  const folder = mkdtempSync(join(tmpdir(), "konsul-join-"));
  const file = join(folder, "tokens");
  const environment = { KONSUL_RAFT_ENABLED: "true", KONSUL_RAFT_JOIN_TOKEN_FILE: file };
  const problem = () => {
    const config = load({ environment });
    return config.ok ? "" : config.error.map(({ source, message }) => `${source}: ${message}`).join();
  };
  expect(problem()).toBe(`KONSUL_RAFT_JOIN_TOKEN_FILE: Cannot read ${file}: there is no such file`);
  writeFileSync(file, "\n");
  expect(problem()).toContain("contains no token");
  for (const [text, why] of [
    ['""', "in quotes"],
    ["“secret”", "in quotes"],
    ["secret # old", "comment"],
  ]) {
    writeFileSync(file, text);
    expect(problem()).toContain(why);
  }
  writeFileSync(file, "secret\n");
  expect(problem()).toBe("");
  rmSync(folder, { recursive: true });
});

test("the initial management token may stand in a file", () => {
  const folder = mkdtempSync(join(tmpdir(), "konsul-initial-"));
  const file = join(folder, "token");
  writeFileSync(file, "secret\r\n");
  const environment = { KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN_FILE: file };
  expect(loaded({ environment }).acl.initialManagementToken).toBe("secret");
  rmSync(folder, { recursive: true });
  const config = load({ environment });
  expect(config.ok ? [] : config.error).toEqual([
    { source: "KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN_FILE", message: `Cannot read ${file}: there is no such file` },
  ]);
});

describe("doubtfulVariables()", () => {
  test("names misspelt settings, and what was meant", () => {
    const meant = {
      KONSUL_PROT: "KONSUL_PORT",
      KONSUL_ACLENABLED: "KONSUL_ACL_ENABLED",
      KONSUL_DATADIR: "KONSUL_DATA_DIR",
      KONSUL_SERVICES_TTL: "KONSUL_SERVICE_TTL",
    };
    for (const [name, setting] of Object.entries(meant))
      expect(misspeltSettingVariables({ [name]: "1" })).toEqual([
        { source: name, message: `is not a setting (did you mean ${setting}?)` },
      ]);
  });

  test("is silent about variables of commands, of Kubernetes and of others", () => {
    const others = {
      KONSUL_TOKEN: "a",
      KONSUL_HTTP_ADDR: "a",
      KONSUL_VERSION: "1",
      KONSUL_SERVICE_HOST: "10.0.0.1",
      KONSUL_SERVICE_PORT: "8888",
      KONSUL_PORT: "tcp://10.0.0.1:8888",
      KONSUL_PORT_8888_TCP_PORT: "8888",
      KONSUL_DNS_PORT: "udp://10.0.0.1:53",
      PROT: "1",
    };
    expect(misspeltSettingVariables(others)).toEqual([]);
    expect(loaded({ environment: others }).port).toBe(8888);
  });
});

test("misspeltCliVariables() names the variable that was meant, of either command line", () => {
  const found = (name: string, known?: readonly string[]) =>
    misspeltCliVariables({ [name]: "x" }, known).map(({ message }) => message);
  const ofConsul = ["CONSUL_HTTP_ADDR", "CONSUL_CACERT"];
  expect(found("KONSUL_HTTP_ADRR")).toEqual(["has no effect (did you mean KONSUL_HTTP_ADDR?)"]);
  expect(found("CONSUL_HTTP_ADRR", ofConsul)).toEqual(["has no effect (did you mean CONSUL_HTTP_ADDR?)"]);
  expect(found("CONSUL_CA_CERT", ofConsul)).toEqual(["has no effect (did you mean CONSUL_CACERT?)"]);
  for (const name of ["CONSUL_HTTP_ADDR", "CONSUL_VERSION", "CONSUL_SERVICE_HOST", "KONSUL_HTTP_ADRR"])
    expect([name, found(name, ofConsul)]).toEqual([name, []]);
});
