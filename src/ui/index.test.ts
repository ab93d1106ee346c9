import { expect, test } from "bun:test";
import { uiResponse } from "./index.ts";

function get(path: string, more: RequestInit = {}): Response {
  return uiResponse(new Request(`http://localhost${path}`, more), path);
}

test("every path below /ui/ serves the HTML page, whose assets exist", async () => {
  const page = await get("/ui/services").text();
  expect(page).toBe(await get("/ui/").text());
  const files = [...page.matchAll(/(?:src|href)="(\/ui\/[^"]+)"/g)].map(([, path = ""]) => path);
  expect(files).toHaveLength(2);
  for (const file of files) {
    const response = get(file);
    expect([file, response.status, response.headers.get("cache-control")]).toEqual([
      file,
      200,
      expect.stringContaining("immutable"),
    ]);
    expect((await response.text()).length).toBeGreaterThan(1000);
  }
});

test("the page has no inline content, and its policy allows none", async () => {
  const response = get("/ui/");
  const policy = response.headers.get("content-security-policy") ?? "";
  expect(policy).toContain("script-src 'self';");
  expect(policy).not.toContain("unsafe");
  expect(await response.text()).not.toMatch(/<style|<script(?![^>]* src=)|style=|\son\w+=/);
});

test("the first view takes less than 52 KB", async () => {
  const page = await get("/ui/").text();
  let size = page.length;
  for (const [, path = ""] of page.matchAll(/(?:src|href)="(\/ui\/[^"]+)"/g)) {
    const response = get(path, { headers: { "Accept-Encoding": "gzip, br" } });
    expect(response.headers.get("content-encoding")).toBe("gzip");
    size += (await response.arrayBuffer()).byteLength;
  }
  expect(size).toBeLessThan(52_000);
});

test("only GET is allowed, and a file of another release is not found", () => {
  expect(get("/ui/", { method: "POST" }).status).toBe(405);
  expect(get("/ui/page-0000.js").status).toBe(404);
});
