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

export default { meta: { name: "tests" }, rules: { "no-open-wait": noOpenWait } };
