import { afterEach, describe, expect, test } from "bun:test";
import { cleanUp } from "../e2e/agent-process.ts";
import { untilConnected } from "./asked-agents.ts";
import { uncorrected } from "./corrections.ts";
import { openOldClientAgent, openOldFolder } from "./old-folders.ts";
import { recorded, RELEASES } from "./releases.ts";
import { storedAt, storedAtClientAgent, storedDifferences, withoutExpired } from "./stored.ts";

/** Declares a test for each recorded data folder with a wanted name. */
export function describeFolders(isWanted: (name: string) => boolean) {
  describe.each(RELEASES)("the data of $version", (release) => {
    const [stored, tokens] = ["stored.json", "tokens.json"].map((name) => recorded(release, name));

    afterEach(cleanUp);

    test.each(release.folders.filter(({ name }) => isWanted(name)))("are whole in $name", async (folder) => {
      const token = tokens[folder.name];
      // It starts first, as a server would tell it of its services.
      const client = folder.hasClientAgent ? await openOldClientAgent(release, folder) : undefined;
      if (client !== undefined)
        expect(storedDifferences(stored[`${folder.name}-client`], await storedAtClientAgent(client, token))).toEqual(
          [],
        );
      const was = withoutExpired(release, stored[folder.name]);
      for (const { url } of await openOldFolder(release, folder)) {
        if (client !== undefined) await untilConnected(url, 1, token);
        const is = await storedAt({ url, token, hasEtcd: release.recordedOn !== undefined }, release);
        expect(uncorrected(release, storedDifferences(was, is))).toEqual([]);
      }
    });
  });
}
