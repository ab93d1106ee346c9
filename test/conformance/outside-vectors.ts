import { existsSync } from "node:fs";
import { join, resolve } from "node:path";

/** Folder with test data written by others, kept beside the project because of its licences. */
export function outsideFolder(): string {
  const project = resolve(import.meta.dir, "../..");
  return resolve(project, process.env["KONSUL_TESTDATA"] ?? "../shared/testdata");
}

/** A folder of outside test data; undefined where it is absent. */
export function findOutside(name: string): string | undefined {
  const folder = join(outsideFolder(), name);
  return existsSync(folder) ? folder : undefined;
}

/** For `requires`. */
export function outsideData(folder: string | undefined) {
  return ["outside test data: set KONSUL_TESTDATA to its directory", folder !== undefined] as const;
}
