// Packs src/client as the npm package konsul-client: an ES module and a CommonJS build, with type declarations.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { versionOf } from "./executable.ts";

const ENTRY = "./dist/client/package";
const COMMONJS_ENTRY = "./commonjs/client/package";
const README = `# konsul-client

The TypeScript client for Konsul, for Node.js 26 and later, Bun and Deno. It has no dependencies.

\`\`\`ts
import { Konsul } from "konsul-client";

const konsul = new Konsul(); // reads KONSUL_HTTP_ADDR and KONSUL_TOKEN
await konsul.kv.put("app/colour", "blue");
console.log((await konsul.kv.get("app/colour"))?.value);
\`\`\`

The type declarations document every call. The guide is \`docs/reference/typescript-client.md\` in Konsul's manual.
`;

/** Writes the package into `directory`, and returns the name of its file. */
export function packClient(root: string, directory: string): string {
  const version = versionOf(root);
  const file = `konsul-client-${version}.tgz`;
  const temporary = mkdtempSync(join(tmpdir(), "konsul-client-"));
  try {
    const content = join(temporary, "package");
    compile(root, join(content, "dist"), []);
    const commonjs = ["--module", "commonjs", "--verbatimModuleSyntax", "false"];
    compile(root, join(content, "commonjs"), commonjs);
    writeFileSync(join(content, "commonjs", "package.json"), '{ "type": "commonjs" }\n');
    cpSync(join(root, "LICENSE"), join(content, "LICENSE"));
    writeFileSync(join(content, "README.md"), README);
    writeFileSync(join(content, "package.json"), `${JSON.stringify(manifestOf(version), undefined, 2)}\n`);
    run(["tar", "-C", temporary, "--owner=0", "--group=0", "-czf", join(directory, file), "package"]);
    return file;
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

function manifestOf(version: string): object {
  return {
    name: "konsul-client",
    version,
    description: "Client for Konsul: keys, watches, service discovery, locks and leader election",
    license: "MIT",
    type: "module",
    types: `${ENTRY}.d.ts`,
    main: `${COMMONJS_ENTRY}.js`,
    exports: {
      ".": {
        // Node.js and Bun require the ES module, so a program gets one copy of the error classes. CommonJS is for Jest.
        "module-sync": `${ENTRY}.js`,
        bun: `${ENTRY}.js`,
        require: { types: `${COMMONJS_ENTRY}.d.ts`, default: `${COMMONJS_ENTRY}.js` },
        types: `${ENTRY}.d.ts`,
        default: `${ENTRY}.js`,
      },
      "./package.json": "./package.json",
    },
    sideEffects: false,
    engines: { node: ">=26" },
  };
}

/** The project's libraries are those of the language and the web, so an API of one runtime fails here. */
function compile(root: string, into: string, flags: readonly string[]): void {
  const project = join(root, "src", "client", "tsconfig.package.json");
  run([process.execPath, join(root, "node_modules", ".bin", "tsc"), "-p", project, "--outDir", into, ...flags]);
  // The compiler rewrites the extensions of imports only in JavaScript.
  for (const path of new Bun.Glob("**/*.d.ts").scanSync({ cwd: into, absolute: true }))
    writeFileSync(path, readFileSync(path, "utf8").replace(/(from "\.[^"]*)\.ts"/g, '$1.js"'));
}

function run(command: readonly string[]): void {
  const { success, stdout, stderr } = Bun.spawnSync([...command]);
  if (!success) throw new Error(`Cannot pack the client:\n${stdout.toString()}${stderr.toString()}`);
}
