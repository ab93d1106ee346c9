import { afterAll, expect, test } from "bun:test";
import { cleanUp, startAgent } from "./agent-process.ts";

afterAll(cleanUp);

test("the API reads a date alone as UTC, and a time of day in the server's zone", async () => {
  const { url } = await startAgent(["--dev"], { TZ: "Asia/Tokyo" });
  // The error for a time in the future says what was understood.
  const understood = async (route: string, text: string) => {
    const [method, path] = route.split(" ");
    const response = await fetch(`${url}${path}=${encodeURIComponent(text)}`, { method });
    return /in the future: ([\dT:-]+)/.exec(await response.text())?.[1];
  };
  for (const route of ["GET /kv/a?at", "PUT /kv/a?revert", "GET /changes?since"])
    for (const [text, time] of [
      ["2099-12-24", "2099-12-24T00:00:00"],
      ["24.12.2099", "2099-12-24T00:00:00"],
      ["2099-12-24 Europe/Berlin", "2099-12-23T23:00:00"],
      ["2099-12-24T10:00", "2099-12-24T01:00:00"],
    ])
      expect(await understood(route, text), `${route}=${text}`).toBe(time);
});
