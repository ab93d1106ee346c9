import type { Release } from "./releases.ts";

const AS_CONSUL = "scripts that are written for Consul read this text, and it is Consul's now";
const UNMARKED_LAST_RUN =
  "a mirror left out an application's own `last-run` key: only one that a lock marks is a record";
const FORWARDED = [
  /^follower (?:PUT|DELETE) \/kv\/c\/a\S*?(?:: status was 307, is 200|: header location was \*, is null|\.(?:error|request_id|leader): is missing)$/,
  "`curl -f` took the redirect for a stored write: a follower forwards, unless `follower_writes` is `redirect`",
] as const;

/** The upgrade step for a server without ACLs that restores a secured backup. It served the backup's secrets to anybody. */
export const WITHOUT_ACLS = "--acl-enabled=false";

/** Promises that no longer hold, by release: what the reported difference looks like, and the reason. */
const CORRECTED: Record<string, readonly (readonly [RegExp, string])[]> = {
  "0.1.0": [FORWARDED],
  "0.2.0": [
    FORWARDED,
    [/^v1 event .*"NodeFilter":"host".*, is undefined$/, "an agent lists the events that mean its node, and no others"],
    [/^consul maint: printed "(?:Check Reason|\S+ disk)", prints "Service:\s+ID: +cli\s+Reason: disk/, AS_CONSUL],
    [/^consul operator autopilot get-config: printed "(\w+) = "#m?s"", prints .*\n\1 = \d+m?s\n/s, AS_CONSUL],
    [/^consul kv get -recurse cli\/: printed "(.*)\n(cli\/d:[^"]*)", prints "\1\n\n\2"$/s, AS_CONSUL],
    [/^consul members -status=failed: printed "Node Address .*", prints ""$/, AS_CONSUL],
  ],
  "0.3.0": [FORWARDED],
  "0.4.0": [FORWARDED],
  "0.5.0": [
    FORWARDED,
    [
      /^instance cache cache: was .*"status":"passing".*, is .*"status":"critical"/,
      "after a total loss, a dead client agent's instance came back as passing: it is critical until the agent connects",
    ],
  ],
  "0.6.0": [
    FORWARDED,
    [/^PUT \/register\.field: was ="address", is "port"/, "the address is optional, so the missing field is the port"],
    [
      /^konsul kv diff h\/ .*: printed "(.*"80")\n(.*"8o")\n", prints "\1 \(flags 3\)\n\2 \(flags 0\)\n"$/s,
      "the diff hid that the key's flags had changed",
    ],
    [
      /^DELETE \/deregister\/det(?:: status was 200, is 404|\.(?:name|count|modify_index): is missing)$/,
      "without an ID it removed other instances than the one of that ID: now `?all` does",
    ],
    [
      /GET \/swagger\/json\.paths\.\/datacenters\/\{name\}\.delete\.statuses\.409: is missing$/,
      "409 said that the cluster version is below 6, at which no server serves any more",
    ],
    [
      /^DELETE \/kv\/\?cas=1\.error: was ="invalid_key", is "bad_request"$/,
      "it is still 400, and now names the parameter",
    ],
    [
      /GET \/swagger\/json\.paths\.\/kv\/\.delete\.parameters\.cas: is missing$/,
      "a deletion of all keys has always rejected `cas`",
    ],
    [
      /^past GET \/kv\/\?prefix=h\/&at=<good>&rows\.field: was ="rows", is "at"$/,
      "it is still 400, and names the parameter that the mode does not take",
    ],
  ],
  "0.7.0": [
    [
      /^east2 GET \/datacenters\.datacenters\[0\]\.unverified_tokens: is missing$/,
      "it marked a link that sends secrets without a proof, which none does any more",
    ],
    [
      /^konsul kv export app\/ --dir config (?:--overwrite )?--json: exit code was 0, is 1: .*skipped: "app\/\.hidden"/,
      "the export left out a value, and reported success",
    ],
  ],
  "0.8.0": [
    [
      /^konsul kv (?:import: exit code was 0, is 1: .*"sorted": the values may be text, or base64|get sorted: )/,
      "the format was guessed from what the values decode to: a doubtful file is rejected",
    ],
    [
      /^(?:machine|hub) DELETE \/deregister\/web\?dry_run[.:]/,
      "without an ID it removed all instances: now `?all` does",
    ],
    [
      /^konsul kv env unsafe -- echo ran: /,
      "the key for PATH stopped the command, although PATH is set and the key is not used",
    ],
  ],
  "0.9.0": [],
  "0.10.0": [
    [
      /^konsul kv env app --cache app.cache --consistent /,
      "the flags excluded each other: now every read is consistent",
    ],
  ],
  "0.11.0": [],
  "1.0.0": [],
  "2.0.0": [],
  "2.1.0": [],
  "2.2.0": [
    [/^2\.2\.0: konsul kv mirror app\/ .* --json\.(?:mirrored|created): was =1, is 2$/, UNMARKED_LAST_RUN],
    [
      /^2\.2\.0: konsul kv export app\/: printed "(.*\n)(.*\n)", prints "\1\{"key":"app\/job\/last-run",.*\n\2"$/,
      UNMARKED_LAST_RUN,
    ],
  ],
};

/** The differences without a listed correction. */
export function uncorrected({ version }: Release, differences: readonly string[]) {
  return differences.filter((line) => !CORRECTED[version].some(([difference]) => difference.test(line)));
}
