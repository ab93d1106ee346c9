import { listText, type Rows } from "../../../base/index.ts";
import type { AclRows } from "../../../fsm/index.ts";
import type { Answer } from "../answer.ts";
import { readList, type Sees } from "../lists.ts";
import type { Call } from "../route.ts";

/** Serves a list of tokens or policies. */
export async function readAcl(call: Call, rows: (acl: AclRows, sees: Sees) => Rows<unknown>): Promise<Answer> {
  return readList(call, {
    scope: { all: "acl" },
    *text(sees) {
      return yield* listText(rows(call.context.replica.fsm.acl.moment(), sees));
    },
  });
}
