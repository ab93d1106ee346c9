// Rules for tests.

const PAUSE = /\bawait (?:Bun\.sleep\((?!0\))|new Promise\b.*\bset(?:Timeout|Immediate)\b)/;
/** A loop that ends by the clock, or when its workload is stopped. */
const BOUNDED = /\bnow\(\)|\bis(?:Over|Stopped)\b/;
const CHECKS_DEADLINE = /\bnow\(\) > /;

/** A loop without a deadline fails as "timed out", minutes later and without a cause. */
const noOpenWait = {
  create(context) {
    const textOf = (node) => (node === null ? "" : context.sourceCode.getText(node));
    const check = (node) => {
      const condition = textOf(node.test);
      const isCounted = node.type === "ForStatement" && node.update !== null && /^\w+ [<>]=? /.test(condition);
      if (isCounted || BOUNDED.test(condition) || CHECKS_DEADLINE.test(textOf(node.body))) return;
      if (PAUSE.test(textOf(node))) context.report({ node, message: "wait with `until` of test/until.ts" });
    };
    const checkName = (node) => {
      const isFunction = node.type === "FunctionDeclaration" || node.init?.type === "ArrowFunctionExpression";
      if (isFunction && node.id?.name === "until" && !/[\\/]test[\\/]until\.ts$/.test(context.filename))
        context.report({ node, message: "import `until` from test/until.ts" });
    };
    return {
      WhileStatement: check,
      DoWhileStatement: check,
      ForStatement: check,
      FunctionDeclaration: checkName,
      VariableDeclarator: checkName,
    };
  },
};

const WAITS_FOR_FILE = /^await until\(.*=> (?:existsSync\(|Bun\.file\(.*\.exists\(\))/s;
const READS_FILE = /\breadFileSync\(|\bBun\.file\(/;

/** A file exists before it is written, so a read right after a wait for its existence may find it empty. */
const noEarlyRead = {
  create(context) {
    const textOf = (node) => context.sourceCode.getText(node);
    return {
      BlockStatement({ body }) {
        for (const [at, node] of body.slice(1).entries())
          if (WAITS_FOR_FILE.test(textOf(body[at])) && READS_FILE.test(textOf(node)))
            context.report({ node, message: "wait for the content with `untilLines` of test/until.ts" });
      },
    };
  },
};

export default { meta: { name: "tests" }, rules: { "no-open-wait": noOpenWait, "no-early-read": noEarlyRead } };
