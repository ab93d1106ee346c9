import { describe, expect, test } from "bun:test";
import { registrationProblem } from "../../../agent/index.ts";
import { parseCommandLine } from "../declaration.ts";
import { AGENT_COMMAND } from "../agent.ts";
import { planOf } from "./plan.ts";

const plan = (flags, ...pieces) =>
  planOf(
    parseCommandLine(
      AGENT_COMMAND,
      ["-data-dir=d", ...flags.split(" "), ...pieces.flatMap((piece) => ["-hcl", piece])].filter((word) => word !== ""),
    ),
    {
      problemOf: registrationProblem,
    },
  );
/** A server with an address of its own. */
const SERVER = "-server -bind=10.0.0.1";
const raft = (flags, ...pieces) => plan(`${SERVER} ${flags}`, ...pieces).config.raft;

describe("roles and defaults of Consul", () => {
  test("an agent needs a data directory, except in development mode", () => {
    for (const role of [SERVER, "-retry-join=a"])
      expect(() => plan(`${role} -data-dir=`)).toThrow("data_dir cannot be empty");
    expect(plan("-dev -data-dir=").config.hosts).toEqual(["127.0.0.1"]);
  });

  test("a template without a match is skipped in a list, and is an error if nothing is left", () => {
    const none = String.raw`{{ GetInterfaceIP \"^nosuch\" }}`;
    expect(plan(SERVER, `client_addr = "127.0.0.9 ${none}"`).config.hosts).toEqual(["127.0.0.9"]);
    expect(raft("", `retry_join = ["${none}", "a"]`).joinAddresses).toEqual(["a:8300"]);
    for (const name of ["client_addr", "advertise_addr"])
      expect(() => plan(SERVER, `${name} = "${none}"`)).toThrow(`${name} is a template that matches no address`);
  });

  test("auto_config is named as unsupported", () =>
    expect(() =>
      plan("-retry-join=a", "auto_config { enabled = true }", 'ca_file = "ca.pem" verify_outgoing = true'),
    ).toThrow(/auto_config.enabled is not supported.*cert_file/));

  test("auto_encrypt needs encrypt, as the default join token is no secret", () => {
    const files = ["ca", "cert", "key"].map((name) => `${name}_file = ${JSON.stringify(import.meta.path)}`);
    // Release 0.4.0 started this one.
    expect(plan("-retry-join=a", "auto_encrypt { tls = true } ports { https = 8501 }").config.raft.tls.isEnabled).toBe(
      false,
    );
    const client = ["-retry-join=a", "auto_encrypt { tls = true } verify_outgoing = true", files[0]];
    expect(() => plan(...client)).toThrow("auto_encrypt.tls needs encrypt");
    const { config } = plan(...client, 'encrypt = "k"');
    expect([config.autoTls.isEnabled, config.raft.tls.isEnabled, config.raft.tls.isPlainAccepted]).toEqual([
      true,
      true,
      false,
    ]);
    const server = [SERVER, "auto_encrypt { allow_tls = true } verify_incoming = true", ...files];
    expect(plan(...server).config.autoTls.isEnabled).toBe(false);
    expect(plan(...server, 'encrypt = "k"').config.autoTls.isEnabled).toBe(true);
  });

  test("leave_on_terminate and skip_leave_on_interrupt say whether a machine leaves when its agent stops", () => {
    for (const [written, leave] of [
      ['node_name = "m"', "auto"],
      ["leave_on_terminate = true skip_leave_on_interrupt = true", "yes"],
      ["leave_on_terminate = false", "no"],
      ["skip_leave_on_interrupt = true", "no"],
    ])
      expect([written, plan("-retry-join=10.0.0.1", written).config.machine.leave]).toEqual([written, leave]);
    expect(plan(SERVER, "leave_on_terminate = true").warnings.join()).toContain("no effect: leave_on_terminate");
  });

  test("without server = true the agent is a client, which may wait for a join", () => {
    for (const flags of ["", "-server=false -dev"]) expect(plan(flags).config.isClient).toBe(true);
    const { config, peers } = plan("-retry-join=10.0.0.1 -encrypt=key -advertise=10.0.0.9 -http-port=9");
    expect([config.isClient, peers, config.raft.isEnabled]).toEqual([true, undefined, false]);
    expect(config.raft).toMatchObject({ joinAddresses: ["10.0.0.1:8300"], joinTokens: ["key"] });
    expect(config.httpAdvertiseAddress).toBe("10.0.0.9:9");
    expect(() => plan("", 'server = "yes"')).toThrow('-hcl line 1: server must be true or false, not "yes"');
    expect(plan("-dev").config.raft.isEnabled).toBe(false);
    expect(plan("", 'server = "true" bind_addr = "10.0.0.1"').config.raft.isEnabled).toBe(true);
  });

  test("every server has a peer port, and bootstraps only with bootstrap or bootstrap_expect", () => {
    const begins = ({ isEnabled, isBootstrap, bootstrapExpect }) => [isEnabled, isBootstrap, bootstrapExpect];
    expect(begins(raft(""))).toEqual([true, false, 0]);
    expect(begins(raft("-retry-join=10.0.0.2"))).toEqual([true, false, 0]);
    for (const first of ["-bootstrap", "-bootstrap-expect=1"]) expect(begins(raft(first))).toEqual([true, true, 0]);
    for (const joins of ["", "-retry-join=10.0.0.2", "-retry-join=10.0.0.1 -retry-join=10.0.0.2 -retry-join=10.0.0.3"])
      expect(begins(raft(`-bootstrap-expect=3 ${joins}`))).toEqual([true, false, 3]);
    expect(() => raft("-bootstrap -bootstrap-expect=3")).toThrow("mutually exclusive");
    expect(() => raft("-bootstrap-expect=x")).toThrow(
      '-bootstrap-expect: bootstrap_expect must be a whole number, not "x"',
    );
    expect(() => raft("-bootstrap-expect=9")).toThrow("-bootstrap-expect: bootstrap_expect must be from 0 to 7");
  });

  test.each([
    "bootstrap = true bootstrap_expect = 1",
    'bootstrap_expect = 3 retry_join = ["a", "b", "c", "d", "e"]',
    'bootstrap_expect = 3 retry_join = ["a", "b", "c"] start_join = ["10.0.0.2", "10.0.0.3", "10.0.0.4"]',
    'raft_snapshot_threshold = 0 raft_snapshot_interval = "0s" max_query_time = "0s" reconnect_timeout = "0s"',
    'reconnect_timeout = "87600h"',
    "server = false non_voting_server = true",
    "ui = true\nui = true\nacl { enabled = true }\nacl { enabled = true }",
  ])("Consul starts with %j, and so does Konsul", (text) => expect(() => plan(SERVER, text)).not.toThrow());

  test.each([
    ['recursors = ["dns.example"]', "host names as recursors"],
    ["limits { kv_max_value_size = 10485760 }", "larger values"],
    ["limits { txn_max_req_len = 10485760 }", "transactions of other sizes"],
    ["bootstrap_expect = 9", "more voters"],
    ["verify_outgoing = true", "TLS between agents without a certificate on each"],
  ])("the error for %j names the missing feature", (text, feature) =>
    expect(() => plan(SERVER, text)).toThrow(`Konsul does not support ${feature}`),
  );

  test("addresses in retry_join are hosts, or have the gossip port or the peer port", () => {
    const joins = (flags) => raft(flags).joinAddresses;
    expect(joins("-retry-join=10.0.0.2 -join=a.example")).toEqual(["10.0.0.2:8300", "a.example:8300"]);
    expect(joins("-server-port=9 -retry-join=10.0.0.2:8301 -retry-join=[::1]:8301")).toEqual(["10.0.0.2:9", "[::1]:9"]);
    expect(joins("-retry-join=fd00::1 -retry-join=[fd00::2]")).toEqual(["[fd00::1]:8300", "[fd00::2]:8300"]);
    // Servers that share an address have ports of their own.
    expect(joins("-serf-lan-port=9301 -retry-join=10.0.0.1:8301 -retry-join=10.0.0.1:9301")).toEqual([
      "10.0.0.1:8301",
      "10.0.0.1:8300",
    ]);
    expect(() => plan(SERVER, 'retry_join = ["provider=aws tag_key=a"]')).toThrow("cloud auto-join");
    expect(() => joins("-retry-join=a:b:c")).toThrow("must hold HOST or HOST:PORT");
  });

  test("retry_join takes SRV names and commands as written, whose addresses have the server port", () => {
    const entries = ["exec=list --format '{{.ip}},x' provider=a", "_consul._tcp.example.com"];
    const { joinAddresses, joinExecPort } = raft("", `retry_join = ${JSON.stringify(entries)}`);
    expect([joinAddresses, joinExecPort]).toEqual([entries, 8300]);
  });

  test("the gossip port is proxied to the peer port, on the address of serf_lan", () => {
    const { gossip } = plan(`${SERVER} -serf-lan-bind=10.0.0.2`).peers;
    expect(gossip).toEqual({ host: "10.0.0.2", port: 8301, to: { host: "10.0.0.1", port: 8300 }, isNamed: false });
  });

  test("API and DNS listen where Consul's would", () => {
    const at = (...pieces) => {
      const { hosts, port, tls, dns } = plan("-dev", ...pieces).config;
      return { hosts, port, dns: [dns.hosts, dns.port.value], plain: [tls.plainHosts, tls.plainPort] };
    };
    expect(at()).toEqual({ hosts: ["127.0.0.1"], port: 8500, dns: [["127.0.0.1"], 8600], plain: [[], 0] });
    expect(at('client_addr = "0.0.0.0 ::" ports { dns = -1 }')).toMatchObject({
      hosts: ["0.0.0.0", "::"],
      dns: [["0.0.0.0", "::"], 0],
    });
    expect(at('client_addr = "0.0.0.0" addresses { http = "127.0.0.1" }')).toMatchObject({
      hosts: ["127.0.0.1"],
      dns: [["0.0.0.0"], 8600],
    });
    expect(() => at('addresses { http = "unix:///run/consul.sock" }')).toThrow("addresses.http names a Unix socket");
    for (const port of [0, -1]) expect(() => at(`ports { http = ${port} }`)).toThrow("ports.http cannot be off");
    // Consul starts too in this case, and its port accepts no connections.
    expect(at("ports { https = 8501 }")).toEqual(at());
  });

  test("a size limit above Konsul's is rejected with the maximum", () => {
    const limits = (kv, txn) => plan("-dev", `limits { kv_max_value_size = ${kv} txn_max_req_len = ${txn} }`);
    expect(limits(2 ** 20, 2 ** 21).config.limits).toMatchObject({ valueBytesMax: 2 ** 20, txnBytesMax: 2 ** 21 });
    expect(() => limits(2 ** 21, 2 ** 21)).toThrow(/limits\.kv_max_value_size .*(1048576|1 ?MiB)/);
    expect(() => limits(2 ** 20, 2 ** 22)).toThrow(/limits\.txn_max_req_len .*(2097152|2 ?MiB)/);
  });

  test("Consul's default HTTP timeouts restrict nothing, and shorter ones are rejected", () => {
    const defaults = { read_timeout: 900, write_timeout: 900, read_header_timeout: 10, idle_timeout: 120 };
    for (const [name, seconds] of Object.entries(defaults)) {
      const start = (value) => () => plan("-dev", `http_config { ${name} = ${value} }`);
      for (const value of [`"${seconds}s"`, '"1h"', 0]) expect(start(value)).not.toThrow();
      expect(start(`"${seconds - 1}s"`)).toThrow(name);
    }
  });

  test("an empty string, list or block counts as unset", () => {
    const empty = [
      "node_meta = {}",
      "recursors = []",
      'node_name = ""',
      'domain = ""',
      "http_config { block_endpoints = [] }",
    ];
    expect(plan("-dev", ...empty).config).toEqual(plan("-dev").config);
  });

  test("DNS serves the configured domains, and from fresh state if configured", () => {
    const dns = (text) => plan("-dev", text).config.dns;
    expect(dns('alt_domain = "corp"').domain).toBe("corp");
    expect(dns('domain = "consul." alt_domain = "corp"').domain).toBe("corp");
    expect(plan("-dev", 'domain = "a" alt_domain = "b"').warnings).toEqual([
      "-hcl line 1: alt_domain has no effect: DNS serves a and consul",
    ]);
    expect(dns("dns_config { allow_stale = false }").staleMsMax).toBe(0);
    expect(plan("-dev", 'datacenter = "DC1"').config.datacenter.value).toBe("dc1");
  });

  test("every form of enabling ACLs works", () => {
    const acl = (...pieces) => plan("-dev", ...pieces).config.acl;
    expect(acl().isEnabled).toBe(false);
    const ways = [
      ['{"acl": {"enabled": "true", "default_policy": "deny"}}'],
      ['{"ACL": {"Enabled": true, "Default_Policy": "deny"}}'],
      ['acl { default_policy = "deny" }\nacl { enabled = true }'],
      ["acl { enabled = true }", 'acl { default_policy = "deny" }'],
      ['acl_datacenter = "dc1"\nacl_default_policy = "deny"'],
    ];
    for (const way of ways) expect(acl(...way)).toMatchObject({ isEnabled: true, isAllowedByDefault: false });
  });
});

test("of a name that is assigned twice the last value wins, with a warning, but the lists of HCL are appended", () => {
  for (const [text, config] of [
    ['domain = "a"\ndomain = "b"', { dns: { domain: "b" } }],
    ['node_meta { a = "1"\na = "2" }', { nodeMeta: { a: "2" } }],
    ['{"recursors": ["10.0.0.1"],\n"recursors": ["10.0.0.2"]}', { dns: { recursors: ["10.0.0.2"] } }],
  ])
    expect(plan("-dev", text)).toMatchObject({
      config,
      warnings: [expect.stringMatching(/^-hcl line 2: \w+ replaces its value of line 1: keep one$/)],
    });
  expect(plan("-dev", 'services = [{ name = "a" port = 1 port = 2 }]').registrations[0].body.port).toBe(2);
  const lists = plan("-dev", 'recursors = ["10.0.0.1"] recursors = ["10.0.0.2"] ui = true ui = true');
  expect([lists.config.dns.recursors, lists.warnings]).toEqual([["10.0.0.1", "10.0.0.2"], []]);
});

test("slips with which Consul starts do not prevent a start", () => {
  for (const name of ["domain", "alt_domain"])
    expect(plan("-dev", `${name} = ".example"`)).toMatchObject({
      config: { dns: { domain: "example" } },
      warnings: [],
    });
  const joins = raft("", 'retry_join = ["a, b,c:7000", "http://d:8500", "https://[::2]/"]').joinAddresses;
  expect(joins).toEqual(["a:8300", "b:8300", "c:7000", "d:8300", "[::2]:8300"]);
  const { config, warnings } = plan(`${SERVER} -data-dir=~/consul`);
  expect([config.dataDir, warnings]).toEqual(["./~/consul", [expect.stringContaining("a directory named ~")]]);
});

test("a setting that two blocks of a file have is rejected with its line, and blocks and lists of several files are merged", () => {
  for (const [text, why] of [
    ['acl { default_policy = "deny" }\nacl { default_policy = "allow" }', "line 2: acl.default_policy appears twice"],
    ['node_meta { a = "1" }\nnode_meta { a = "2" }', "line 2: node_meta appears twice"],
  ])
    expect(() => plan("-dev", text)).toThrow(why);
  const both = plan(
    "-dev -node-meta=c:3",
    'recursors = ["10.0.0.1"] node_meta { a = "1" }',
    'recursors = ["10.0.0.2"] node_meta { b = "2" }',
  );
  expect(both.config.dns.recursors).toEqual(["10.0.0.1", "10.0.0.2"]);
  expect(both.config.nodeMeta).toEqual({ a: "1", b: "2", c: "3" });
  const names = (...pieces) => plan("-dev", ...pieces).registrations.map(({ name }) => name);
  expect(names('service { name = "a" } service { name = "b" }', '{"services": [{"Name": "c", "Port": "80"}]}')).toEqual(
    ["a", "b", "c"],
  );
});

describe("services and checks of files", () => {
  test.each([
    [
      'service { name = "a"\n chek { ttl = "1s" } }',
      'line 2: invalid config key chek (did you mean check?) (service "a")',
    ],
    ['service { name = "a" check {\n ttl = "soon" } }', 'service "a": TTL: time: invalid duration "soon"'],
    ['service { name = "a"\n port = "http" }', 'line 2: port must be a whole number, not "http" (service "a")'],
    ['service { name = "a" check { http = "http://a" } }', 'service "a": Invalid check: Interval must be > 0'],
    ["service { port = 1 }", "service: Missing service name"],
    [
      'service { name = "a" tagged_addresses { lan { adress = "b" } } }',
      "invalid config key tagged_addresses.lan.adress",
    ],
    [
      'service { name = "a" port = 1 } service { name = "a" port = 2 }',
      'service "a": -hcl line 1: service "a" has the same id',
    ],
    ['check { name = "c" args = ["a"] interval = "1s" }', "needs enable_local_script_checks = true"],
  ])("%p is rejected: %s", (text, why) => expect(() => plan("-dev", text)).toThrow(why));

  test("a check may have only an ID, and a single definition may be in a list", () => {
    const { registrations } = plan("-dev", '{"check": [{"id": "c", "ttl": "1s"}], "service": [{"name": "s"}]}');
    expect(registrations.map(({ body }) => body)).toEqual([{ name: "s" }, { id: "c", name: "c", ttl: "1s" }]);
  });

  test("scripts of the files run with enable_local_script_checks, and no others", () => {
    const check = 'check { name = "c" args = ["/bin/a", "b,c"] interval = "1s" }';
    const { checks } = plan("-dev -enable-local-script-checks", check).config;
    expect([checks.hasScripts, checks.commands]).toEqual([false, ['["/bin/a","b,c"]']]);
  });
});

describe("TLS", () => {
  const FILES = `ca_file = "${import.meta.path}" cert_file = "${import.meta.path}" key_file = "${import.meta.path}"`;
  const tls = (...pieces) => raft("", ...pieces).tls;

  test("between servers is on with verify_outgoing or verify_incoming, in every spelling, and only the second rejects plain peers", () => {
    expect(tls(`tls { defaults { ${FILES} } }`).isEnabled).toBe(false);
    for (const way of [
      `tls { defaults { ${FILES} verify_incoming = true } }`,
      `tls { defaults { ${FILES} } internal_rpc { verify_incoming = true verify_outgoing = true } }`,
      `${FILES} verify_incoming_rpc = true`,
      `${FILES} verify_incoming = true`,
    ])
      expect(tls(way)).toMatchObject({ isEnabled: true, isPlainAccepted: false, isNameChecked: false });
    expect(tls(`${FILES} verify_outgoing = true`)).toMatchObject({ isEnabled: true, isPlainAccepted: true });
    expect(tls(`${FILES} verify_server_hostname = true`)).toMatchObject({ isEnabled: true, isNameChecked: true });
    const off = `tls { defaults { ${FILES} verify_incoming = true } internal_rpc { verify_incoming = false } }`;
    expect(tls(off).isEnabled).toBe(false);
  });

  test("verify_server_hostname requires the name of a server of this datacenter", () => {
    const named = tls(
      `datacenter = "east" domain = "corp." ${FILES} verify_outgoing = true verify_server_hostname = true`,
    );
    expect(named).toMatchObject({ isNameChecked: true, peerName: "server.east.corp" });
  });

  test("missing files are reported under Consul's setting names", () => {
    expect(() => tls("verify_outgoing = true")).toThrow(
      "tls.internal_rpc.ca_file is missing: verify_outgoing needs it",
    );
    expect(() => tls('tls { defaults { ca_file = "/no" verify_incoming = true } }')).toThrow(
      "-hcl line 1: tls.defaults.ca_file /no does not exist",
    );
    expect(() => tls('ca_path = "/etc/ca" verify_outgoing = true')).toThrow("ca_path is a directory");
  });

  test("HTTPS and plain HTTP have addresses of their own", () => {
    const https = `tls { defaults { ${FILES} verify_incoming = true } } ports { https = 8501 } addresses { https = "0.0.0.0" }`;
    const { hosts, port, tls: api } = plan("-dev", https).config;
    expect([hosts, port, api.plainHosts, api.plainPort]).toEqual([["0.0.0.0"], 8501, ["127.0.0.1"], 8500]);
    expect([api.isEnabled, api.areClientsChecked]).toEqual([true, true]);
    expect(plan("-dev", https, "ports { http = -1 }").config.tls.plainPort).toBe(0);
  });
});
