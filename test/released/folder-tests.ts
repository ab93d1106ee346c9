import { afterEach, describe, expect, test } from "bun:test";
import { cleanUp } from "../e2e/agent-process.ts";
import { until } from "../until.ts";
import { ASKED_CLUSTER, untilConnected } from "./asked-agents.ts";
import { uncorrected } from "./corrections.ts";
import { openOldClientAgent, openOldFolder } from "./old-folders.ts";
import { recorded, RELEASES, type OldFolder } from "./releases.ts";
import { storedAt, storedAtClientAgent, storedDifferences, withoutExpired } from "./stored.ts";

/** Declares a test for each recorded data folder whose addresses belong to this test file. */
export function describeFolders(file: string) {
  describe.each(RELEASES)("the data of $version", (release) => {
    const [stored, tokens] = ["stored.json", "tokens.json"].map((name) => recorded(release, name));

    afterEach(cleanUp);

    test.each(release.folders.filter((folder) => fileOf(folder) === file))("are whole in $name", async (folder) => {
      const token = tokens[folder.name];
      // It starts first, as a server would tell it of its services.
      const client = folder.hasClientAgent ? await openOldClientAgent(release, folder) : undefined;
      if (client !== undefined)
        expect(storedDifferences(stored[`${folder.name}-client`], await storedAtClientAgent(client, token))).toEqual(
          [],
        );
      const was = withoutExpired(release, stored[folder.name]);
      const isConverted = release.hasConsulApi && was.membership?.cluster_version === 1;
      for (const { url } of await openOldFolder(release, folder)) {
        if (client !== undefined) await untilConnected(url, 1, token);
        const read = async () => storedAt({ url, token, hasEtcd: release.recordedOn !== undefined }, release);
        const server = `v1 node ${folder.name}-1`;
        const is = isConverted
          ? await until("the catalog is converted", read, { is: (all) => server in all })
          : await read();
        const expected = isConverted ? { ...withoutCatalogIndexes(was), [server]: {} } : was;
        expect(uncorrected(release, storedDifferences(expected, is))).toEqual([]);
      }
    });
  });
}

function fileOf({ name, addressesOf }: OldFolder) {
  return addressesOf ?? (name === ASKED_CLUSTER ? "released" : "folders");
}

/** The conversion of a catalog of cluster version 1 counts as a change of its rows in Consul's API. */
function withoutCatalogIndexes(stored) {
  const rows = Object.entries<any>(stored).map(([name, row]) => {
    if (!/^v1 (?:node|instance|check) /.test(name)) return [name, row];
    const { ModifyIndex: _, ...rest } = row;
    return [name, rest];
  });
  return Object.fromEntries(rows);
}
