import { describe, expect, test } from "bun:test";
import { Fields } from "../fields.ts";
import { readAgentCheck } from "./read-check.ts";

const read = (check: object) => readAgentCheck(Fields.of(check)!, { id: "c", name: "c", serviceId: "" });

describe("a check of Consul's API", () => {
  test.each([
    [{ DockerContainerID: "x", Args: ["/bin/true"], Interval: "1s" }, "DockerContainerID"],
    [{ docker_container_id: "x", HTTP: "http://a/", Interval: "1s" }, "DockerContainerID"],
    [{ OSService: "sshd", Interval: "1s" }, "OSService"],
    [{ OSService: "sshd", TCP: "a:1", Interval: "1s" }, "OSService"],
    [{ Script: "true", TTL: "10s" }, "Script"],
    [{ TCP: "a:1", Interval: "1s", Timout: "5s" }, 'unknown field "Timout"'],
    [{ TTL: 30 }, 'write "30s"'],
    [{ TTL: "500ms" }, '"30s"'],
    [{ TCP: "a:1", Interval: 10 }, 'write "10s"'],
    [{ TCP: "a:1", Interval: "1s", Timeout: 5 }, 'write "5s"'],
    [{ TCP: "a:1", Interval: "1s", Timeout: "-5s" }, "Timeout"],
    [{ TTL: "10s", DeregisterCriticalServiceAfter: 90 }, 'write "90s"'],
    [{ TTL: "10s", Interval: "1s" }, "Interval and TTL"],
    [{ TCP: "a:1", TTL: "10s", Interval: "1s" }, "more than one check type"],
    [{ TCP: "a:1", UDP: "a:1", Interval: "1s" }, "more than one check type"],
    [{ TTL: "10s", Status: "fine" }, "Status"],
    [{ TTL: "10s", SuccessBeforePassing: -1 }, "SuccessBeforePassing"],
    [{ TTL: "10s", FailuresBeforeCritical: 70_000 }, "FailuresBeforeCritical"],
    [{ TTL: "10s", FailuresBeforeWarning: 3, FailuresBeforeCritical: 2 }, "FailuresBeforeWarning"],
    [{ TTL: "10s", OutputMaxSize: -1 }, "OutputMaxSize"],
    [{ HTTP: "http://a/", Interval: "1s", Method: "GET /" }, "Method"],
    [{ HTTP: "http://a/", Interval: "1s", Header: { "a b": ["1"] } }, "Header"],
    [{ HTTP: "http://a/", Interval: "1s", Header: { a: ["1\r\nb: 2"] } }, "Header"],
    [{ HTTP: "http://a/", Interval: "1s", Header: { a: [1] } }, "Header"],
    [{ HTTP: "http://a/", Interval: "1s", DisableRedirects: "yes" }, "DisableRedirects"],
  ])("%j is rejected by name", (check, why) => expect(() => read(check)).toThrow(why));

  test("is stored as specified", () => {
    const http = { http: "http://a/", interval: 5e9, timeout: "100ms", header: { Host: ["shop"] }, method: "head" };
    expect(read({ ...http, body: "x", disable_redirects: true, output_max_size: 1e6 }).definition).toMatchObject({
      kind: "http",
      intervalMs: 5000,
      timeoutMs: 100,
      headers: [["Host", ["shop"]]],
      method: "head",
      body: "x",
      followsRedirects: false,
      // The most that the registry stores.
      outputBytesMax: 65_000,
    });
    const counts = { SuccessBeforePassing: 2, FailuresBeforeWarning: 1, FailuresBeforeCritical: 3 };
    expect(read({ TTL: "30s", Status: "passing", DeregisterCriticalServiceAfter: "90m", ...counts })).toMatchObject({
      status: "passing",
      definition: {
        ttlMs: 30_000,
        deregisterAfterMs: 5_400_000,
        successBeforePassing: 2,
        failuresBeforeWarning: 1,
        failuresBeforeCritical: 3,
      },
    });
  });

  test.each([
    [{ TCP: "a:1", GRPCUseTLS: true }, false],
    [{ TCP: "a:1", TCPUseTLS: true }, true],
    [{ GRPC: "a:1", GRPCUseTLS: true }, true],
    [{ GRPC: "a:1", TCPUseTLS: true }, false],
    [{ H2PING: "a:1" }, true],
    [{ H2PING: "a:1", H2PingUseTLS: false }, false],
  ])("%j has TLS: %p", (check, usesTls) =>
    expect(read({ ...check, Interval: "1s", TLSServerName: "b" }).definition).toMatchObject({
      usesTls,
      tlsServerName: "b",
    }),
  );

  test("fields that clients send without a value count as missing", () => {
    const unset = { DockerContainerID: "", OSService: null, Script: "", Args: [], Header: {}, Interval: "0s", Odd: 0 };
    expect(read({ TTL: "10s", ...unset }).definition.kind).toBe("ttl");
  });
});

test.each([
  [{ TCP: ":9100" }, "0.0.0.0:9100"],
  [{ GRPC: ":9100/shop" }, "0.0.0.0:9100/shop"],
  [{ HTTP: "http://:9100/health" }, "http://0.0.0.0:9100/health"],
  [{ TCP: "[::1]:9100" }, "[::1]:9100"],
  [{ HTTP: "http://a:9100/", TTL: "0s" }, "http://a:9100/"],
])("an empty host is the unspecified address, and a TTL of zero is unset: %j", (check, target) => {
  expect(read({ ...check, Interval: "1s" }).definition).toMatchObject({ target, ttlMs: 0 });
});
