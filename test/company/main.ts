// Fills a running cluster, and prints the teams' tokens.
import { parseArgs } from "node:util";
import { messageOf } from "../../src/base/index.ts";
import { parseAddresses } from "../../src/client/index.ts";
import { createCompany } from "./company.ts";
import { loadCompany, type Target } from "./load.ts";

const USAGE =
  "Usage: KONSUL_HTTP_ADDR=URL [KONSUL_TOKEN=MANAGEMENT_TOKEN] bun test/company/main.ts [--scale 1] [--seed 1]";

/** From the CLI's environment variables. */
function targetOf({ KONSUL_HTTP_ADDR = "", KONSUL_TOKEN = "", KONSUL_CA_CERT: ca = "" }: NodeJS.ProcessEnv): Target {
  const [url = ""] = parseAddresses(KONSUL_HTTP_ADDR, "KONSUL_HTTP_ADDR");
  const tls = ca === "" ? {} : { ca: ca.includes("-----BEGIN") ? ca : Bun.file(ca) };
  return { url, token: KONSUL_TOKEN === "" ? undefined : KONSUL_TOKEN, tls };
}

try {
  const number = { type: "string", default: "1" } as const;
  const { scale, seed } = parseArgs({ options: { scale: number, seed: number } }).values;
  const company = createCompany({ scale: Number(scale), seed: Number(seed) });
  const tokens = await loadCompany(targetOf(process.env), company);
  for (const { name, services, instances, keys } of company.teams) {
    console.log(`# ${name}: ${services.length} services, ${instances.length} instances, ${keys.length} keys`);
    if (tokens[name] !== undefined) console.log(`export ${name.toUpperCase()}_TOKEN=${tokens[name]}`);
  }
} catch (cause) {
  console.error(`${messageOf(cause)}\n${USAGE}`);
  process.exitCode = 1;
}
