import { join } from "node:path";
import { isObject } from "../../base/index.ts";
import { parseServiceFiles, type Declared, type DeclaringOptions, type ServiceFiles } from "../declared-services.ts";
import type { StartOptions } from "../start-options.ts";
import { StateFile } from "./state-file.ts";

const FILE = "service-files.json";

/**
 * The last valid text of each service file, which stands in while that file is empty. A deploy that runs
 * `render > web.yaml` empties the file first, and permanently if it fails. The texts outlast a restart.
 */
export class LastValidTexts {
  readonly #file: StateFile;
  #texts: ReadonlyMap<string, string>;

  constructor({ config, isDev, logger }: Pick<StartOptions, "config" | "isDev" | "logger">) {
    const warn = (why: string): void => logger.warn("Cannot persist a copy of the service files", { file: FILE, why });
    this.#file = new StateFile(isDev ? undefined : join(config.dataDir, FILE), warn, { isDurable: true });
    this.#texts = this.#file.read((fields) => textsIn(fields.get("texts"))) ?? new Map();
  }

  /** What the files declare, each empty one with its last valid text. */
  async parse(files: ServiceFiles, options: DeclaringOptions): Promise<Declared> {
    const former = [...this.#texts];
    const texts = [...files.texts, ...former.filter(([file]) => files.empty.includes(file))];
    const declared = await parseServiceFiles({ ...files, texts }, options);
    const present = new Set(texts.map(([file]) => file));
    // A file that is missing beside an unreadable path may be below that path.
    const kept = former.filter(([file]) => present.has(file) || files.unreadable.length > 0);
    this.#texts = new Map([...kept, ...texts.filter(([file]) => declared.validFiles.includes(file))]);
    if (former.length > 0 || this.#texts.size > 0) this.#file.write({ texts: Object.fromEntries(this.#texts) });
    return declared;
  }

  async settle(): Promise<void> {
    await this.#file.settle();
  }
}

function textsIn(stored: unknown): ReadonlyMap<string, string> {
  return new Map(Object.entries(isObject(stored) ? stored : {}).map(([file, text]) => [file, String(text)]));
}
