// The one place that says which module may import which.
import { dirname, resolve } from "node:path";

const CORE = [
  "base",
  "pki",
  "disk",
  "raft",
  "fsm",
  "telemetry",
  "config",
  "node",
  "storage",
  "transport",
  "replica",
  "cluster",
];
/** What an API builds on. No API imports another. */
const UNDER_APIS = ["base", "fsm", "history", "replica", "cluster", "telemetry", "acl", "app"];
const APIS = ["api/http", "api/native", "api/consul", "api/etcd", "api/dns", "ui"];
const UNDER_AGENT = [...CORE, "check", "history", "acl", "app", "config/consul", ...APIS];
const UNDER_CLI = [
  "base",
  "disk",
  "pki",
  "client",
  "bulk",
  "config",
  "config/consul",
  "app",
  "api/consul",
  "api/etcd",
  "agent",
];

export const MODULES = {
  base: [],
  raft: ["base"],
  fsm: ["base"],
  telemetry: ["base"],
  pki: ["base"],
  thread: ["base"],
  disk: ["base", "thread"],
  config: ["base", "disk", "pki"],
  "config/consul": ["base", "disk", "config"],
  http2: ["base"],
  node: ["base", "raft", "telemetry"],
  storage: ["base", "disk", "raft", "node"],
  transport: ["base", "pki", "raft", "node", "telemetry"],
  replica: ["base", "fsm", "node", "telemetry"],
  cluster: ["base", "node", "replica", "telemetry"],
  check: ["base", "fsm", "replica", "telemetry", "transport"],
  history: ["base", "thread", "fsm", "storage"],
  acl: ["base", "fsm"],
  app: ["base", "disk", "fsm", "history", "replica", "cluster", "check", "telemetry", "acl"],
  backup: ["base", "disk", "thread", "raft", "fsm", "storage", "node", "replica", "telemetry", "config", "app"],
  datacenter: ["base", "pki", "fsm", "replica", "check", "telemetry", "config", "acl", "app"],
  "api/http": UNDER_APIS,
  "api/native": [...UNDER_APIS, "api/http"],
  "api/consul": [...UNDER_APIS, "api/http"],
  "api/etcd": [...UNDER_APIS, "api/http", "http2"],
  "api/dns": ["base", "fsm", "telemetry"],
  ui: ["base", "client", "bulk"],
  "agent/protocol": ["base", "fsm", "replica", "transport"],
  "agent/client": [...UNDER_AGENT, "agent", "agent/protocol"],
  "agent/server": [...UNDER_AGENT, "backup", "datacenter", "agent", "agent/protocol"],
  "agent/offline": [...CORE, "history", "agent"],
  agent: [...UNDER_AGENT, "agent/protocol", "agent/client", "agent/server", "agent/offline"],
  client: ["base"],
  bulk: ["base"],
  cli: [...UNDER_CLI, "backup"],
  "cli/consul": [...UNDER_CLI, "cli"],
  main: ["cli", "cli/consul"],
};

/**
 * `main` imports single files to load no more than it needs, and `ui`, `client` and `bulk` because parts of `base` are no web
 * standard. The parts of `agent` share the files at its top.
 */
function importsByFile(from, to) {
  return (
    ["main", "ui", "client", "bulk"].includes(from) ||
    to === "bulk" ||
    (from.startsWith("agent") && to.startsWith("agent"))
  );
}

/** What these modules may import from outside the project; other modules are free in it, and so are unit tests. */
const PACKAGES = { base: [], raft: [], fsm: [], client: [], bulk: ["jsonc-parser"] };

/** Unit tests wait and declare their requirements as all other tests do. */
const IS_TEST = /\.test\.ts$|[\\/]testing[\\/]/;
const TEST_HARNESS = /[\\/]test[\\/](?:until|requires|fuzz)\.ts$/;

/** The handlers, builders and readers of responses share the generated types with the client, and nothing else of it. */
function isResponseTypes(from, target) {
  return ["api/native", "app", "bulk"].includes(from) && /[\\/]src[\\/]client[\\/]api-types\.ts$/.test(target);
}

function moduleOf(path) {
  const inside = /[\\/]src[\\/](.+)$/.exec(path)?.[1];
  if (inside === undefined) return "outside";
  const [first, second, third] = inside.split(/[\\/]/);
  if (second === undefined) return "main";
  return third !== undefined && `${first}/${second}` in MODULES ? `${first}/${second}` : first;
}

/** Absolute, from the project's top, or through an alias: every way to a file that hides which module it is in. */
function isHiddenPath(specifier) {
  return /^(\/|[A-Za-z]:[\\/]|file:|[~#]|@\/|src(\/|$)|test(\/|$)|scripts(\/|$)|konsul(\/|$))/.test(specifier);
}

function text(node) {
  return node?.type === "Literal" && typeof node.value === "string" ? node.value : undefined;
}

/** Calls `check(node, specifier)` for everything that names another file. A specifier that is computed is undefined. */
function eachImport(check) {
  return {
    ImportDeclaration: (node) => check(node, text(node.source)),
    ExportNamedDeclaration: (node) => node.source && check(node, text(node.source)),
    ExportAllDeclaration: (node) => check(node, text(node.source)),
    ImportExpression: (node) => check(node, text(node.source)),
    TSImportType: (node) => check(node, text(node.source ?? node.argument?.literal ?? node.argument)),
    TSExternalModuleReference: (node) => check(node, text(node.expression)),
    CallExpression: (node) => {
      const { callee } = node;
      const isRequire = callee.type === "Identifier" && callee.name === "require";
      const isMetaRequire = callee.type === "MemberExpression" && callee.property?.name === "require";
      if (isRequire || isMetaRequire) check(node, text(node.arguments[0]));
    },
  };
}

const layering = {
  create(context) {
    const from = moduleOf(context.filename);
    const allowed = MODULES[from];
    if (allowed === undefined) {
      if (from === "outside") return {};
      const message = `module '${from}' must be entered in scripts/lint/modules.js`;
      return { Program: (node) => context.report({ node, message }) };
    }
    const packages = context.filename.endsWith(".test.ts") ? undefined : PACKAGES[from];
    return eachImport((node, specifier) => {
      if (specifier === undefined) {
        context.report({ node, message: "import a fixed path: a computed one hides the module" });
        return;
      }
      if (isHiddenPath(specifier)) {
        context.report({ node, message: `import '${specifier}' by a relative path: an alias hides the module` });
        return;
      }
      if (!specifier.startsWith(".")) {
        if (packages === undefined || packages.includes(specifier)) return;
        const list = packages.join(", ") || "nothing";
        context.report({ node, message: `module '${from}' may not import '${specifier}' (allowed packages: ${list})` });
        return;
      }
      const target = resolve(dirname(context.filename), specifier);
      const to = moduleOf(target);
      if (to === from || (IS_TEST.test(context.filename) && TEST_HARNESS.test(target))) return;
      if (isResponseTypes(from, target)) return;
      if (!allowed.includes(to)) {
        const list = allowed.join(", ") || "nothing";
        context.report({ node, message: `module '${from}' may not import '${to}' (allowed: ${list})` });
      } else if (!importsByFile(from, to) && !target.replaceAll("\\", "/").endsWith(`/src/${to}/index.ts`)) {
        context.report({ node, message: `enter module '${to}' through its index.ts` });
      }
    });
  },
};

/** The name of a property that is read, written as `.name` or `["name"]`. */
function propertyName(node) {
  if (!node.computed) return node.property?.name;
  return node.property?.type === "Literal" ? String(node.property.value) : undefined;
}

function isLocale(name) {
  return name === "localeCompare" || name?.startsWith("toLocale") === true;
}

// What a pure module (raft, fsm) may not contain beyond the globals and imports that the configuration bans.
const pure = {
  create(context) {
    const report = (node, message) => context.report({ node, message: `pure module: ${message}` });
    const asyncFunction = (node) => {
      if (node.async) report(node, "no async functions");
    };
    return {
      ...eachImport((node) => {
        if (node.type === "ImportExpression" || node.type === "CallExpression") report(node, "no imports at run time");
      }),
      AwaitExpression: (node) => report(node, "no await"),
      ForOfStatement: (node) => {
        if (node.await) report(node, "no await");
      },
      FunctionDeclaration: asyncFunction,
      FunctionExpression: asyncFunction,
      ArrowFunctionExpression: asyncFunction,
      MetaProperty: (node) => {
        if (node.meta?.name === "import") report(node, "no import.meta");
      },
      MemberExpression: (node) => {
        const name = propertyName(node);
        if (isLocale(name)) report(node, "order by bytes, no locale");
        if (node.object.type !== "Identifier" || node.object.name !== "Math") return;
        if (name === "random" || name === undefined) report(node, "no Math.random, take the seeded generator");
      },
      Property: (node) => {
        if (node.parent?.type === "ObjectPattern" && isLocale(node.key?.name))
          report(node, "order by bytes, no locale");
      },
      Identifier: (node) => {
        if (node.name !== "Math") return;
        const { parent } = node;
        const isObject = parent?.type === "MemberExpression" && parent.object === node;
        const isName = parent?.type === "MemberExpression" && parent.property === node && !parent.computed;
        if (!isObject && !isName) report(node, "no Math under another name: it hides Math.random");
      },
    };
  },
};

export default { meta: { name: "modules" }, rules: { layering, pure } };
