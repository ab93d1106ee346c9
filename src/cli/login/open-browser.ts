import { printable } from "../../base/index.ts";
import { CommandFailed } from "../errors.ts";

/** A URL from the agent, in a form that is safe to print and to open. @throws CommandFailed for any other scheme */
export function webUrlOf(given: unknown): URL {
  const url = typeof given === "string" ? URL.parse(given) : null;
  if (url !== null && (url.protocol === "https:" || url.protocol === "http:")) return url;
  throw new CommandFailed(`The sign-in address is not an http or https URL: ${printable(String(given).slice(0, 200))}`);
}

/** Starts the program that `BROWSER` names, or the system's default browser. False: there is none. */
export function openBrowser({ href }: URL): boolean {
  const named = process.env["BROWSER"] ?? "";
  const program = named === "" ? (process.platform === "darwin" ? "open" : "xdg-open") : named;
  try {
    // Detached, so that Ctrl-C does not close the browser.
    Bun.spawn([program, href], { stdio: ["ignore", "ignore", "ignore"], detached: true }).unref();
    return true;
  } catch {
    return false;
  }
}
