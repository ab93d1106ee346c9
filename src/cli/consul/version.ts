import { randomBytes } from "node:crypto";
import { COMMIT, CONSUL_VERSION } from "../../base/index.ts";
import type { Command } from "./declaration.ts";
import { FORMAT, wantsJson } from "./format.ts";
import { out } from "./output.ts";

export const PLAIN_COMMANDS: readonly Command[] = [
  {
    name: "keygen",
    summary: "Generates a key for -encrypt",
    takes: "",
    flags: {},
    run: () => {
      out(randomBytes(32).toString("base64"));
    },
  },
  {
    name: "version",
    summary: "Prints the Consul version whose API is implemented",
    takes: "",
    flags: { format: FORMAT },
    run: (words) => {
      const fields = { HumanVersion: CONSUL_VERSION, Version: CONSUL_VERSION, Revision: COMMIT };
      out(wantsJson(words) ? JSON.stringify(fields, undefined, 3) : `Consul v${CONSUL_VERSION}`);
    },
  },
];
