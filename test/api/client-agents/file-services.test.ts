// The services of a server's configuration files, under a token with a native policy.
import { afterEach, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FileServices } from "../../../src/cli/consul/agent/file-services.ts";
import { startCluster, stopAgents } from "../agent.ts";

afterEach(stopAgents);

test.each(["reload", "restart"])(
  "at a %s, a service leaves with its file if the token may only register",
  async (when) => {
    const { leader, token: root } = await startCluster({ "acl.enabled": true }, 1);
    const admin = async (request, body?) => leader.call(request, body, { "x-konsul-token": root });
    await admin("PUT /acl/policies/web", { rules: [{ resource: "service", capabilities: ["register"] }] });
    const token = (await admin("POST /acl/tokens", { policies: ["web"] })).body.secret;
    const registered = async () => Object.keys((await admin("GET /v1/agent/services")).body);
    const directory = mkdtempSync(join(tmpdir(), "file-services-"));
    const open = () => new FileServices({ url: leader.url, bootstrapToken: "", tls: {} }, join(directory, "record"));
    try {
      const first = open();
      const web = { kind: "service", id: "web", name: "web", body: { Name: "web" }, at: "web.hcl" };
      expect(await first.apply({ registrations: [web], token })).toBeUndefined();
      const headers = { "x-konsul-token": token, "x-konsul-own-files": "true" };
      expect((await leader.call("PUT /v1/agent/service/deregister/web", undefined, headers)).status).toBe(403);
      expect(await registered()).toEqual(["web"]);
      // An agent waits for its record before it exits.
      await first.settle();
      const next = when === "reload" ? first : open();
      expect(await next.apply({ registrations: [], token })).toBeUndefined();
      await next.settle();
      expect(await registered()).toEqual([]);
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
);
