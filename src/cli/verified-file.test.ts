import { afterAll, expect, test } from "bun:test";
import {
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { replaceFile, writeVerified } from "./verified-file.ts";

const folder = mkdtempSync(join(tmpdir(), "konsul-checked-"));
afterAll(() => rmSync(folder, { recursive: true }));

async function* parts(...texts: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const text of texts) yield Buffer.from(text);
}

const check = (part: string) => Promise.resolve(readFileSync(part, "utf8"));

test("a file is replaced behind its link, and stays as it was if the new one is damaged", async () => {
  const [file, link] = [join(folder, "old"), join(folder, "link")];
  writeFileSync(file, "old");
  symlinkSync(file, link);
  const refuse = () => Promise.reject(new Error("damaged"));
  expect(await writeVerified(link, parts("new"), { check: refuse, name: replaceFile }).catch(String)).toContain(
    "damaged",
  );
  expect(readFileSync(file, "utf8")).toBe("old");
  expect(await writeVerified(link, parts("n", "ew"), { check, name: replaceFile })).toBe("new");
  expect([readFileSync(file, "utf8"), lstatSync(link).isSymbolicLink()]).toEqual(["new", true]);
  expect(readdirSync(folder).toSorted()).toEqual(["link", "old"]);
});

test("a link whose file is missing gets it, and a circle of links is rejected by name", async () => {
  const [file, link, circle] = [join(folder, "sub", "later"), join(folder, "to-later"), join(folder, "circle")];
  mkdirSync(join(folder, "sub"));
  symlinkSync("sub/later", link);
  symlinkSync("circle", circle);
  expect(await writeVerified(link, parts("new"), { check, name: replaceFile })).toBe("new");
  expect([readFileSync(file, "utf8"), lstatSync(link).isSymbolicLink()]).toEqual(["new", true]);
  expect(await writeVerified(circle, parts("new"), { check, name: replaceFile }).catch(String)).toContain(
    `Cannot write ${circle}: `,
  );
});

test("a pipe gets the bytes, also behind a link, and is not replaced by a file", async () => {
  const [pipe, link] = [join(folder, "pipe"), join(folder, "to-pipe")];
  expect(Bun.spawnSync(["mkfifo", pipe]).exitCode).toBe(0);
  symlinkSync(pipe, link);
  for (const name of [pipe, link]) {
    const reader = Bun.spawn(["cat", pipe], { stdout: "pipe" });
    await writeVerified(name, parts("new"), { check, name: replaceFile });
    expect(await new Response(reader.stdout).text()).toBe("new");
    expect([lstatSync(pipe).isFIFO(), lstatSync(link).isSymbolicLink()]).toEqual([true, true]);
  }
});

test("a name of standard output gets the bytes behind those that are there", async () => {
  const file = join(folder, "output");
  const program = `
    import { isStandardOutput, replaceFile, writeVerified } from ${JSON.stringify(join(import.meta.dir, "verified-file.ts"))};
    process.stdout.write("head ");
    const chunks = (async function* () { yield Buffer.from("new "); })();
    const [, , file] = process.argv;
    await writeVerified(file, chunks, { check: async () => undefined, name: replaceFile });
    process.stdout.write(String(isStandardOutput(file)));`;
  writeFileSync(join(folder, "program.ts"), program);
  const child = Bun.spawn([process.execPath, join(folder, "program.ts"), file], { stdout: Bun.file(file) });
  expect(await child.exited).toBe(0);
  expect(readFileSync(file, "utf8")).toBe("head new true");
});
