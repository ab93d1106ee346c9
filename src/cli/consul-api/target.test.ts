import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { targetOf } from "./target.ts";

/** The target for the given flags. */
const targetFor = (flags: Readonly<Record<string, string>>, environment: NodeJS.ProcessEnv) =>
  targetOf({ one: (flag) => flags[flag], has: () => false }, environment);

test("certificate authorities come from one file, or from all files of a directory", () => {
  const folder = mkdtempSync(join(tmpdir(), "konsul-authorities-"));
  for (const body of ["AAAA", "BBBB"]) {
    writeFileSync(join(folder, `${body}.pem`), `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`);
  }
  const taken = (flags: Readonly<Record<string, string>>, environment = {}) =>
    JSON.stringify(targetFor(flags, environment).tls.options.ca)
      .match(/AAAA|BBBB/g)
      ?.toSorted();
  expect(taken({ "ca-path": folder })).toEqual(["AAAA", "BBBB"]);
  expect(taken({}, { CONSUL_CAPATH: folder })).toEqual(["AAAA", "BBBB"]);
  expect(taken({ "ca-file": `${folder}/AAAA.pem` }, { CONSUL_CAPATH: folder })).toEqual(["AAAA"]);
  expect(() => taken({ "ca-path": "/none" })).toThrow("/none");
  rmSync(folder, { recursive: true });
});

test("a variable that is not a boolean is rejected: it decides about TLS", () => {
  const target = (environment: NodeJS.ProcessEnv) => targetFor({}, environment);
  for (const yes of ["1", "t", "TRUE", "True"]) {
    const { address, tls } = target({ CONSUL_HTTP_ADDR: "host:1", CONSUL_HTTP_SSL: yes, CONSUL_HTTP_SSL_VERIFY: yes });
    expect([address, tls.options.rejectUnauthorized]).toEqual(["https://host:1", true]);
  }
  expect(target({ CONSUL_HTTP_SSL: "F", CONSUL_HTTP_SSL_VERIFY: "FALSE" })).toMatchObject({
    address: "http://127.0.0.1:8500",
    tls: { options: { rejectUnauthorized: false } },
  });
  for (const name of ["CONSUL_HTTP_SSL", "CONSUL_HTTP_SSL_VERIFY"])
    expect(() => target({ [name]: "yes" })).toThrow(`${name} must be true or false: it is "yes"`);
});
