import type { Prng } from "../../src/base/index.ts";

export const VALUE_KINDS = ["short", "url", "yaml", "json", "large", "binary", "empty", "unicode"] as const;

export interface Key {
  readonly key: string;
  readonly kind: (typeof VALUE_KINDS)[number];
  /** Bytes only for the kind `binary`. */
  readonly value: string | Uint8Array;
}

const STAGES = ["prod", "staging", "dev"];
const COUNTRIES = ["at", "be", "ch", "de", "fr", "it"];
const ROUTES = ["account", "address", "basket", "catalog", "checkout", "orders", "payments", "search"];
const FLAG_COUNT = 12;
const LARGE_BYTES = 100_000;

/** A team's keys. Its tenants fill up the count, and so form a few wide prefixes. */
export function keysOf(team: string, components: readonly string[], count: number, random: Prng): readonly Key[] {
  const settings = components.flatMap((component, at) => [
    ...STAGES.flatMap((stage) => settingsOf(`${team}/${component}/${stage}`, random)),
    ...(at % 10 === 0 ? assetsOf(`${team}/${component}/assets`, random) : []),
  ]);
  const tenants = Array.from({ length: count - settings.length }, (_, at): Key => ({
    key: `${team}/tenants/${COUNTRIES[at % COUNTRIES.length] ?? ""}/${10_000 + at * 37}/limits.json`,
    kind: "json",
    value: `{"requests_per_minute": ${60 * random.between(1, 10)}, "seats": ${random.between(1, 500)}}`,
  }));
  return [...settings, ...tenants];
}

function settingsOf(prefix: string, random: Prng): readonly Key[] {
  const short = (name: string, value: string): Key => ({ key: `${prefix}/${name}`, kind: "short", value });
  const name = prefix.replaceAll("/", "_");
  const hosts = [1, 2, 3].map((number) => `postgres-${number}.eu-central.internal.example:5432`).join(",");
  const url = `postgres://${hosts}/${name}?connect_timeout=${random.between(2, 30)}&target_session_attrs=read-write&sslmode=require`;
  return [
    { key: `${prefix}/application.yaml`, kind: "yaml", value: yamlOf(prefix, url, random) },
    { key: `${prefix}/db/url`, kind: "url", value: url },
    short("db/pool_size", random.pick(["20", "40", "80"])),
    short("db/timeout", `${random.between(1, 10)}s`),
    short("http/timeout", `${random.between(5, 60)}s`),
    short("log/level", random.pick(["debug", "info", "warn"])),
    ...Array.from({ length: FLAG_COUNT }, (_, at) =>
      short(`flags/feature-${at + 1}`, random.pick(["true", "false", "25%"])),
    ),
  ];
}

/** Many of its lines repeat, which a diff has to align. */
function yamlOf(prefix: string, url: string, random: Prng): string {
  const routes = Array.from({ length: random.between(6, 30) }, (_, at) => [
    `  - path: /v${Math.floor(at / ROUTES.length) + 1}/${ROUTES[at % ROUTES.length] ?? ""}/`,
    "    methods: [GET, POST]",
    `    timeout: ${random.between(1, 10)}s`,
    "    limits:",
    `      per_client: ${10 * random.between(1, 10)}`,
    `      burst: ${25 * random.between(4, 12)}`,
    "",
  ]);
  const head = [`# Configuration of ${prefix}.`, "version: 3", "defaults:", "  timeout: 10s", "", "routes:"];
  return [...head, ...routes.flat(), "database:", `  url: "${url}"`, ""].join("\n");
}

function assetsOf(prefix: string, random: Prng): readonly Key[] {
  const lineBytes = 20;
  const line = (): string =>
    `${String(random.next()).padStart(10, "0")},${random.next().toString(16).padStart(8, "0")}\n`;
  const pngSignature = [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a];
  const noise = Array.from({ length: 2000 }, () => random.between(0, 256));
  return [
    { key: `${prefix}/ids.csv`, kind: "large", value: Array.from({ length: LARGE_BYTES / lineBytes }, line).join("") },
    { key: `${prefix}/logo.png`, kind: "binary", value: Uint8Array.from([...pngSignature, ...noise]) },
    { key: `${prefix}/blocked.txt`, kind: "empty", value: "" },
    { key: `${prefix}/<b>größe 50%</b>`, kind: "unicode", value: `It's "Größe M" for 5 € or $6, 送料無料 🎁` },
  ];
}
