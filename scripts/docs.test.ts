import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { describe, expect, test } from "bun:test";
import { parse } from "yaml";
import { addRoutes } from "../src/api/native/all-routes.ts";
import { Router } from "../src/api/native/router.ts";
import { STATUS_OF } from "../src/app/index.ts";
import { parseArguments } from "../src/cli/arguments.ts";
import { COMMANDS } from "../src/cli/commands.ts";
import { EXAMPLES } from "../src/cli/examples.ts";
import { resolveCommand } from "../src/cli/tree.ts";
import { flagOf, SETTINGS, variableOf } from "../src/config/index.ts";
import { CATALOGUE } from "../src/telemetry/index.ts";
import { abridged, manualPages, readPages, strayCommands, unguarded, untagged } from "../test/e2e/runbooks/pages.ts";
import { API_FIELDS, API_TYPES, GENERATED, regenerate } from "./docs.ts";
import { apiFields, identifyingFields } from "./docs/api-fields.ts";
import { apiTypes } from "./docs/api-types.ts";
import { anchorOf, wordsOf } from "./docs/markdown.ts";
import { MODULES } from "./lint/modules.js";

const TOP = join(import.meta.dir, "..");
const read = (...path: readonly string[]): string => readFileSync(join(TOP, ...path), "utf8");
const filesOf = (pattern: string): string[] => [...new Bun.Glob(pattern).scanSync({ cwd: TOP, dot: true })];
const wordsIn = (paths: readonly string[]): number => paths.flatMap((path) => read(path).trim().split(/\s+/)).length;
const proseIn = (paths: readonly string[]): number => wordsOf(paths.map((path) => read(path)).join("\n"));
const OTHER_PAGES = ["docs/internals/adr/*.md", ".github/*.md", "{src,test,scripts,deploy,monitoring}/**/*.md"];

/** The pages of the guide, in the order of reading. */
const GUIDE = [
  "quick-start.md",
  "concepts.md",
  "clustering.md",
  "keys.md",
  "applications.md",
  "discovery.md",
  "locks.md",
  "teams.md",
  "production.md",
  "first-month.md",
  "two-sites.md",
  "rolling-upgrades.md",
];

/** The texts that a page of docs/ lacks. */
function missingIn(name: string, wanted: readonly string[]): readonly string[] {
  expect(wanted.length).toBeGreaterThan(10);
  const page = read(`docs/${name}`);
  return wanted.filter((text) => !page.includes(text));
}

test.each(Object.keys(GENERATED))("docs/reference/%s is up to date: bun scripts/docs.ts writes it", (name) => {
  expect(read(`docs/reference/${name}`)).toBe(regenerate(name));
});

test("the client's response types are up to date: bun scripts/docs.ts writes them", () => {
  expect(readFileSync(API_TYPES, "utf8")).toBe(apiTypes());
  expect(readFileSync(API_FIELDS, "utf8")).toBe(apiFields());
});

test("a new response gives the client a field to recognise it by, but none that a gateway's notice has", () => {
  const fields = identifyingFields({ backup: "released" });
  expect(fields.get("backup")).toEqual(["released", "modify_index", "waiting_for"]);
  expect([...fields.values()].flat()).not.toContainAnyValues(["message", "status"]);
});

describe("the reference has every", () => {
  test("command and flag", () => {
    const headings = COMMANDS.map(({ path }) => `### konsul ${path.join(" ")}\n`);
    const flags = COMMANDS.flatMap((command) => command.flags).filter(({ isSetting }) => isSetting !== true);
    expect(missingIn("reference/cli.md", [...headings, ...flags.map(({ name }) => `| \`--${name}`)])).toEqual([]);
  });

  test("setting, with its flag and environment variable", () => {
    const names = SETTINGS.flatMap((one) => [`\`${one.key}\``, `\`--${flagOf(one)}\``, `\`${variableOf(one)}\``]);
    expect(missingIn("reference/settings.md", names)).toEqual([]);
  });

  test("metric and alert", () => {
    const alerts = [...read("monitoring/prometheus/raft-alerts.yaml").matchAll(/- alert: (\w+)/g)];
    const wanted = [...CATALOGUE.map(({ name }) => `| \`${name}\``), ...alerts.map(([, name]) => `### ${name}\n`)];
    expect(missingIn("reference/metrics.md", wanted)).toEqual([]);
  });

  test("error code and route", () => {
    const wanted = Object.entries(STATUS_OF).map(([code, status]) => `| ${status} | \`${code}\``);
    const add = (method, path, _, described) => {
      // The other methods of this path are those of the key "txn".
      const isKey = path === "/kv/txn" && method !== "POST";
      if (described !== undefined && !isKey) wanted.push(`| \`${method} ${path.replace(/:(\w+)/, "{$1}")}\` |`);
    };
    addRoutes(new Router({ add }), { isMetricsPublic: false });
    expect(missingIn("reference/api.md", wanted)).toEqual([]);
  });

  test("Helm value", () => {
    const page = read("docs/reference/helm-values.md");
    const missing = (values: object, parent: string): string[] =>
      Object.entries(values).flatMap(([key, value]) => {
        if (page.includes(`| \`${parent}${key}\` |`)) return [];
        return value?.constructor === Object && Object.keys(value).length > 0
          ? missing(value, `${parent}${key}.`)
          : [parent + key];
      });
    expect(missing(parse(read("deploy/helm/konsul/values.yaml")), "")).toEqual([]);
  });

  test("package", () => {
    const { dependencies, devDependencies } = JSON.parse(read("package.json"));
    const names = Object.keys({ ...dependencies, ...devDependencies }).map((name) => `\`${name}\``);
    expect(missingIn("internals/dependencies.md", names)).toEqual([]);
  });
});

describe("the examples of commands", () => {
  test("are one for each command", () => {
    expect(Object.keys(EXAMPLES).toSorted(), "Extend EXAMPLES in src/cli/examples.ts").toEqual(
      COMMANDS.map(({ path }) => path.join(" ")).toSorted(),
    );
  });

  test("parse, and call their command", async () => {
    for (const [name, { lines }] of Object.entries(EXAMPLES)) {
      const called: string[] = [];
      for (const [, call = ""] of lines
        .join("\n")
        .replaceAll("\\\n", "")
        .matchAll(/(?:^|[( ])konsul ([^|>&)\n]+)/gm)) {
        await resolveCommand(call.match(/'[^']*'|\S+/g) ?? [], async ({ path, command }, rest) => {
          expect(command, call).toBeDefined();
          parseArguments(command, rest);
          called.push(path.join(" "));
        });
      }
      expect(called).toContain(name);
    }
  });
});

/** The headings of a page, without the comments in its code blocks. */
function headingsOf(text: string): readonly string[] {
  return [...text.replaceAll(/^ *```.*?^ *```/gms, "").matchAll(/^#+ (.*)$/gm)].map(([, title = ""]) => title);
}

/** Names that a query asks for, without what Prometheus adds to histograms. */
function metricsIn(text: string): readonly string[] {
  return [...text.matchAll(/\b(?:job:)?konsul_[\w:]+/g)].map(([name]) => name.replace(/_(?:bucket|count|sum)$/, ""));
}

describe("alerts and dashboard", () => {
  const recorded = read("monitoring/prometheus/raft-alerts.yaml").match(/(?<=- record: )\S+/g) ?? [];
  const known = new Set<string>([...CATALOGUE.map(({ name }) => name), ...recorded]);

  test("deploy/helm/konsul/raft-alerts.yaml is a copy of the alerts", () => {
    expect(read("deploy/helm/konsul/raft-alerts.yaml")).toBe(read("monitoring/prometheus/raft-alerts.yaml"));
  });

  test("ask only for metrics that there are", () => {
    const asked = [
      ...metricsIn(read("monitoring", "prometheus", "raft-alerts.yaml")),
      ...metricsIn(read("monitoring", "grafana", "raft-dashboard.json")),
    ];
    expect(asked.length).toBeGreaterThan(25);
    expect(asked.filter((name) => !known.has(name))).toEqual([]);
  });

  test("every alert is tested firing and silent, and says what to do", () => {
    const alerts = read("monitoring", "prometheus", "raft-alerts.yaml").split("- alert: ").slice(1);
    const tests = read("monitoring", "prometheus", "raft-alerts.test.yaml");
    expect(alerts.length).toBeGreaterThan(10);
    for (const alert of alerts) {
      const name = alert.split("\n")[0];
      expect(tests).toContain(`name: ${name} fires`);
      expect(tests).toContain(`name: ${name} is silent`);
      expect(alert).toMatch(/\n +action: "\w/);
    }
  });
});

describe("pages link only to what is there:", () => {
  const pages = ["README.md", ...filesOf("docs/*.md"), ...filesOf("docs/{reference,internals}/*.md")];
  /** A repeated heading gets a number, as on GitHub. */
  const headings = (text: string): readonly string[] => {
    const all = headingsOf(text).map(anchorOf);
    return all.map((one, at) => {
      const count = all.slice(0, at).filter((before) => before === one).length;
      return count === 0 ? one : `${one}-${count}`;
    });
  };

  test("files", () => {
    for (const page of pages) {
      const paths = read(page).matchAll(/`((?:docs|src|test|scripts|deploy|monitoring)\/[\w./-]+\.\w+)`/g);
      for (const [, path = ""] of paths) {
        expect([page, path, Bun.file(join(TOP, path)).size > 0]).toEqual([page, path, true]);
      }
    }
  });

  test("pages and their headings", () => {
    for (const page of [...pages, "CHANGELOG.md", ...OTHER_PAGES.flatMap(filesOf)]) {
      for (const [, path = "", heading] of read(page).matchAll(/\]\(([\w./-]*)(?:#([^)]*))?\)/g)) {
        const target = path === "" ? join(TOP, page) : join(TOP, dirname(page), path);
        expect([page, path, existsSync(target)]).toEqual([page, path, true]);
        if (heading !== undefined) expect([page, path, ...headings(readFileSync(target, "utf8"))]).toContain(heading);
      }
    }
  });
});

describe("required content:", () => {
  /** The text below a heading of the second level, with its subsections. */
  const section = (page: string, title: string): string =>
    read(page)
      .split(/^## /m)
      .find((text) => text.startsWith(`${title}\n`))
      ?.slice(title.length)
      .trim() ?? "";
  const DIAGRAM = /```text\n[^`]*[─│]/;
  const EXAMPLE = /```sh run=/;
  const OPERATIONS = ["status", "leader", "peers", "join", "leave", "transfer", "snapshot"];

  /** For each page its sections, with what each must contain. */
  const REQUIRED: Record<string, Record<string, (string | RegExp)[]>> = {
    "README.md": {
      "Quick start": [EXAMPLE, "`dist/konsul`", "npm install -g --prefix ~/.local .", "`/swagger`"],
      Features: ["](docs/page.png)"],
      "High Availability": [
        "Raft",
        DIAGRAM,
        EXAMPLE,
        "--bootstrap-expect 3",
        "curl -f",
        "docker-compose -f docker-compose-cluster.yml up",
        "](docs/clustering.md)",
      ],
      Production: [EXAMPLE, "konsul init"],
      "Performance and limits": [/\d\/s/, "Failover", "](docs/reference/limits.md)"],
      "Coming from Consul or etcd": ["consul kv get", "etcdctl", "gaps"],
      Documentation: ["](docs/index.md)", "](docs/reference/README.md)"],
    },
    "docs/clustering.md": {
      "Overview and concepts": ["Raft", DIAGRAM],
      Configuration: [],
      "Deployment patterns": ["### Three servers", "### Five servers", EXAMPLE],
      "Cluster operations": [
        /upgrade/i,
        ...OPERATIONS.flatMap((name) => [`\nkonsul cluster ${name}`, new RegExp(`\ncurl .*/cluster/${name}`)]),
      ],
      "Monitoring and alerting": [],
      Troubleshooting: [],
      "Performance tuning": [],
    },
    "docs/rolling-upgrades.md": {
      "Pre-upgrade checklist": [],
      "Version compatibility matrix": [`| ${JSON.parse(read("package.json")).version.replace(/\.\d+(?:-.*)?$/, "")}`],
      Steps: [],
      "Examples for 3 and 5 servers": ["### Three servers", "### Five servers", EXAMPLE],
      Rollback: [],
      "Common issues": [],
    },
  };

  test.each(Object.keys(REQUIRED))("%s has its sections", (page) => {
    for (const [title, wanted] of Object.entries(REQUIRED[page])) {
      const text = section(page, title);
      expect(text, `the section "${title}"`).not.toBe("");
      for (const one of wanted) expect(text, `the section "${title}"`).toMatch(one);
    }
  });

  test("the README is short, and says on its first screen how to install, run and test", () => {
    const page = read("README.md");
    const firstScreen = page.split("\n").slice(0, 20).join("\n");
    expect(wordsIn(["README.md"])).toBeLessThanOrEqual(1150);
    for (const command of ["scripts/konsul agent", "curl -X PUT", "scripts/test"])
      expect(firstScreen).toContain(command);
  });

  test("the README names the release that its figures were measured with", () => {
    const measured = read("docs/reference/performance.md").match(/^All figures are of Konsul ([\d.]+),/m);
    expect(section("README.md", "Performance and limits")).toContain(`servers of Konsul ${measured?.[1]},`);
  });

  test("the production setup is short, and takes its steps in order", () => {
    const page = read("docs/production.md");
    expect(headingsOf(page).slice(1, 4)).toEqual([
      "Install Konsul on the hosts",
      "Create the configuration",
      "Run the agents with systemd",
    ]);
    expect(page.split("\n").length).toBeLessThanOrEqual(154);
    expect(page.split(/\s+/).length).toBeLessThanOrEqual(1024);
  });

  test("the table of insecure configurations has every code", () => {
    const sources = [
      "config/findings",
      "config/file-findings",
      "config/consul/findings",
      "api/native/insight/security",
      "agent/server/client-agents/certifier",
      "agent/server/membership/bootstrap-findings",
    ];
    const text = sources.map((name) => read(`src/${name}.ts`)).join("");
    const codes = [...text.matchAll(/(?:code: |withoutEffect\(\s*)"(\w+)"/g)].map(([, code]) => code);
    const table = read("docs/reference/security.md") + read("docs/reference/consul.md");
    expect(codes).toContain("old_credentials");
    expect(codes.filter((code) => !table.includes(`\`${code}\``))).toEqual([]);
  });

  test("the entry page for contributors links their pages", () => {
    const others = filesOf("docs/internals/*.md")
      .map((path) => basename(path))
      .filter((name) => name !== "architecture.md");
    expect(others.filter((name) => !read("docs/internals/architecture.md").includes(`](${name})`))).toEqual([]);
  });

  test("no page that the packages ship links to the pages for contributors, which they lack", () => {
    const shipped = ["README.md", "CHANGELOG.md", ...filesOf("docs/*.md"), ...filesOf("docs/reference/*.md")];
    expect(shipped.filter((page) => /\]\([\w./]*internals\//.test(read(page)))).toEqual([]);
  });

  test("the index of the reference links each of its pages", () => {
    const pages = readdirSync(join(TOP, "docs/reference")).filter((name) => name !== "README.md");
    const links = [...pages, "../../CHANGELOG.md"].map((name) => `](${name})`);
    expect(missingIn("reference/README.md", links)).toEqual([]);
  });

  test("the README lists the pages of the guide, and leaves the others to the index of the reference", () => {
    const links = section("README.md", "Documentation").match(/(?<=\]\(docs\/)[^)]+/g);
    expect(links).toEqual(["index.md", ...GUIDE, "reference/README.md"]);
  });
});

describe("the guide", () => {
  test("is all that docs/ holds, beside the reference and the internals", () => {
    const others = ["index.md", "page.png", "reference", "internals"];
    expect(readdirSync(join(TOP, "docs")).toSorted(), "A page for look-up belongs in docs/reference").toEqual(
      [...GUIDE, ...others].toSorted(),
    );
  });

  test("is listed in its index, in order", () => {
    expect(read("docs/index.md").match(/(?<=^\d+\. \[[^\]]+\]\()[^)]+/gm)).toEqual(GUIDE);
  });

  test("ends each page with a link to the next", () => {
    const next = GUIDE.map((name) => /\nNext: [^\n(]*\(([^)]+)\)[^\n]*\n$/.exec(read("docs", name))?.[1]);
    expect(next).toEqual([...GUIDE.slice(1), "reference/README.md"]);
  });

  test("stays short enough to be read in full", () => {
    expect(proseIn(filesOf("docs/*.md")), "Move a rare case to docs/reference").toBeLessThanOrEqual(12_725);
  });
});

test("the handwritten reference stays short", () => {
  const advice = "Delete a case that Konsul handles by itself, or whose message gives the remedy";
  expect(proseIn(filesOf("docs/reference/*.md")), advice).toBeLessThanOrEqual(71_000);
});

test("the count of words leaves out Markdown's marks and generated text", () => {
  const page = "# One\n\n1. [two three](a.md)\n\n| four | - |\n| --- | --- |\n\n```sh run=a\nfive\n```\n";
  expect(wordsOf(`${page}<!-- made by a script -->\nsix\n<!-- end -->`)).toBe(5);
});

describe("commands in pages", () => {
  test("each block belongs to a runbook that a test executes, or says why it does not", () => {
    const blocks = readPages();
    expect(blocks.length).toBeGreaterThan(20);
    expect(blocks.map(untagged).filter((problem) => problem !== undefined)).toEqual([]);
    expect(blocks.map(unguarded).filter((problem) => problem !== undefined)).toEqual([]);
  });

  test("are followed by their whole output, except for the excerpts of the reference", () => {
    expect(readPages().flatMap((block) => abridged(block) ?? [])).toEqual([]);
  });

  test("wait for an agent with cluster wait, not with a loop", () => {
    const loops = readPages().filter(({ text }) => /\buntil [^;\n]*\bkonsul /.test(text));
    expect(loops.map(({ place }) => place)).toEqual([]);
  });

  test("stand in fenced blocks, where the tests see them", () => {
    const all = [...strayCommands("README.md", read("README.md"))];
    for (const name of manualPages()) all.push(...strayCommands(`docs/${name}`, read("docs", name)));
    expect(all).toEqual([]);
  });
});

test("every module of src/ has a README", () => {
  const modules = Object.keys(MODULES).filter((name) => name !== "main");
  expect(modules.length).toBeGreaterThan(10);
  for (const name of modules) expect([name, existsSync(join(TOP, "src", name, "README.md"))]).toEqual([name, true]);
});
