import { createConsola } from "consola/core";
import { hideProgress } from "./progress.ts";
import { stderr } from "./standard-output.ts";
import { wrap } from "./wrap.ts";

/** Messages for the user. They go to standard error, as standard output is for data. */
export const say = createConsola({
  throttle: 0,
  reporters: [
    {
      log: ({ type, args }) => {
        hideProgress();
        const message = `${type === "error" ? "konsul: " : ""}${args.join(" ")}`;
        stderr.write(`${wrap(message, stderr)}\n`);
      },
    },
  ],
});
