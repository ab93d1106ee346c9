import { afterAll, expect, spyOn, test } from "bun:test";
import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { requires } from "../../test/requires.ts";
import { loadConfig, serviceUserFindings } from "./index.ts";

const directory = mkdtempSync(join(tmpdir(), "konsul-findings-"));
chmodSync(directory, 0o755);
afterAll(() => rmSync(directory, { recursive: true }));

function file(name, mode, text = `${name}-0123456789abcdef`) {
  const path = join(directory, name);
  writeFileSync(path, text);
  chmodSync(path, mode);
  return path;
}

function configOf(settings) {
  return loadConfig({ flags: new Map(), environment: {}, file: { name: "f", text: JSON.stringify(settings) } }).value;
}

const HTTPS = { "tls.enabled": true, "tls.cert_file": file("cert", 0o644) };

test.if(requires("root"))("files that the data directory's owner cannot read are named", () => {
  const [data, hidden] = [join(directory, "data"), join(directory, "hidden")];
  for (const path of [data, hidden]) mkdirSync(path, 0o700);
  chownSync(data, 54_321, 54_321);
  const [key, cert] = [file("root-key", 0o640), file("hidden/cert", 0o644)];
  const of = (more) => serviceUserFindings(configOf({ ...HTTPS, "tls.key_file": key, data_dir: data, ...more }), []);
  expect(of({})).toMatchObject([{ setting: "tls.key_file", message: expect.stringContaining("54321 cannot read") }]);
  chownSync(key, 0, 54_321);
  expect(of({})).toEqual([]);
  expect(of({ "tls.cert_file": cert })).toMatchObject([{ message: expect.stringMatching(/mode of \S+hidden$/) }]);
  expect(of({ "audit.file": join(directory, "audit.log") })).toMatchObject([{ setting: "audit.file" }]);

  using _ = spyOn(process, "getuid").mockReturnValue(54_321);
  const ofOwnUser = of({ "tls.cert_file": cert, "audit.file": join(directory, "audit.log") });
  expect(ofOwnUser).toMatchObject([{ setting: "audit.file" }]);
});
