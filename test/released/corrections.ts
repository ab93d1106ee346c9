import type { Release } from "./releases.ts";

const NEXT_VERSION = "null said that there is no later cluster version: now there is one";
const AS_CONSUL = "scripts that are written for Consul read this text, and it is Consul's now";

/** Promises that no longer hold, by release: what the reported difference looks like, and the reason. */
const CORRECTED: Record<string, readonly (readonly [RegExp, string])[]> = {
  "0.1.0": [[/^follower GET \/cluster\/upgrade\.next_version/, NEXT_VERSION]],
  "0.2.0": [
    [/^follower GET \/cluster\/upgrade\.next_version/, NEXT_VERSION],
    [/^hcl GET \S+\.Services\.consul\.Meta: was =\{"konsul_version":"0\.2\.0"/, "it names the release that runs"],
    [/^v1 event .*"NodeFilter":"host".*, is undefined$/, "an agent lists the events that mean its node, and no others"],
    [/^consul (?:acl policy list|maint|operator autopilot get-config): printed/, AS_CONSUL],
    [/^consul acl token .*: printed "CreateTime: ~"/, AS_CONSUL],
    [/^consul (?:kv get -recurse cli\/|members -status=failed): printed/, AS_CONSUL],
  ],
};

/** The differences without a listed correction. */
export function uncorrected({ version }: Release, differences: readonly string[]) {
  return differences.filter((line) => !CORRECTED[version].some(([difference]) => difference.test(line)));
}
