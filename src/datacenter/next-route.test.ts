import { expect, test } from "bun:test";
import { createAuthority, issueForServer, newKey } from "../pki/index.ts";
import { authoritiesOf, mergedAuthorities } from "./authorities.ts";
import { namedRoute } from "./next-route.ts";

const [old, next] = [await createAuthority(), await createAuthority()];
const [OLD, NEXT] = [old.root.toString(), next.root.toString()];
const LINK = { addresses: ["https://a"], ca: OLD, hasFixedAddresses: false, hasFixedCa: false };

const found = (index, addresses, ca = OLD) => ({ kind: "found", index, site: { addresses, ca } });

test("the addresses are those of the most recent state, and the CAs those of all servers", () => {
  const results = [found(1, ["https://a"]), { kind: "failed" }, found(2, ["https://b"], NEXT)];
  expect(namedRoute(LINK, results)).toEqual({ addresses: ["https://b"], ca: mergedAuthorities([OLD, NEXT]) });
  expect(namedRoute(LINK, [found(2, ["https://a"], NEXT)]).ca).toBe(NEXT);
});

test("a poll replaces nothing that an operator gave, and does not turn HTTPS into HTTP", () => {
  const same = { addresses: LINK.addresses, ca: OLD };
  const fixed = { ...LINK, hasFixedAddresses: true, hasFixedCa: true };
  expect(namedRoute(fixed, [found(2, ["https://b"], NEXT)])).toEqual(same);
  expect(namedRoute(LINK, [found(2, ["http://b"])])).toEqual(same);
});

test("an API's CAs are those of the first file that has its issuer, or the root of its chain, or the system's", async () => {
  const cert = await issueForServer(old, ["a"], { publicKey: newKey().publicKey, now: Date.now(), lifetimeMs: 1000 });
  expect(authoritiesOf(cert, [NEXT, "", NEXT + OLD, OLD])).toBe(NEXT + OLD);
  expect(authoritiesOf(cert, [NEXT.repeat(100) + OLD])).toBe(OLD);
  expect(authoritiesOf(cert + OLD, [NEXT])).toBe(OLD);
  expect(authoritiesOf(cert, [NEXT])).toBe("");
});
