// The cluster with which the recipes of docs/reference/programs.md begin, and faults of its agents.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { step, testedBlock, type Block } from "../runbooks/pages.ts";

export const recipe = (name: string): string => testedBlock("reference/programs.md", name);

/** Three servers from `konsul init`, client agents on these hosts, and the guide's tokens. */
export function clusterWith(hosts: readonly string[]): Block {
  return step(`konsul init --servers 10.0.1.10,10.0.1.11,10.0.1.12 --out prod
    ${testedBlock("production.md", "scripts")}
    sh push.sh prod/server.yaml restart 10.0.1.10 10.0.1.11 10.0.1.12
    sh push.sh prod/client.yaml restart ${hosts.join(" ")}
    . prod/admin.env
    konsul cluster wait --voters 3 --machines ${hosts.length}
    ${testedBlock("production.md", "tokens")}`);
}

/** Saves a recipe's file, with the token of that name in place of `SECRET`. */
export function saving(text: string, file: string, token: string): string {
  return `cat > ${file} <<'END'\n${text}\nEND\nsed -i "s/SECRET/$(cat prod/${token}-token)/" ${file}`;
}

export const KILL_AGENT =
  "pid=$(cat $MACHINE/konsul.pid); kill -KILL $pid; while ps -o stat= -p $pid | grep -qv Z; do sleep 0.1; done";

/** Ends when the two other servers have taken a write. */
export const KILL_LEADER = step(`leader=$(konsul cluster leader --json | grep -oE 'host-1[0-2]' | head -n 1)
  ssh root@10.0.1.\${leader#host-} '${KILL_AGENT}'
  konsul kv put elected yes`);

/** The real addresses that stand for a host's own, and for its 127.0.0.1. */
export function addressesOf(folder: string, host: string): readonly string[] {
  const file = join(folder, "machines", host.slice(host.lastIndexOf(".") + 1), "addresses");
  return readFileSync(file, "utf8").trim().split(" ");
}
