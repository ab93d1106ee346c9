import { randomBytes } from "node:crypto";
import { COMMIT, CONSUL_VERSION } from "../../base/index.ts";
import { FORMAT, wantsJson, type Command } from "./declaration.ts";
import { out } from "./output.ts";

export const OFFLINE_COMMANDS: readonly Command[] = [
  {
    name: "keygen",
    summary: "Generates a key for -encrypt",
    usage: "",
    flags: {},
    run: () => {
      out(randomBytes(32).toString("base64"));
    },
  },
  {
    name: "version",
    summary: "Prints the Consul version whose API is implemented",
    usage: "",
    flags: { format: FORMAT },
    run: (args) => {
      const fields = { HumanVersion: CONSUL_VERSION, Version: CONSUL_VERSION, Revision: COMMIT };
      out(wantsJson(args) ? JSON.stringify(fields, undefined, 3) : `Consul v${CONSUL_VERSION}`);
    },
  },
];
