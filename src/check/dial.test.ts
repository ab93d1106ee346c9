import { expect, test } from "bun:test";
import { until } from "../../test/until.ts";
import { AllowedNetworks } from "./allowed-networks.ts";
import { dial } from "./dial.ts";

const networks = new AllowedNetworks([{ address: "127.0.0.0", bits: 8 }]);

/** Dials a name with `count` addresses, whose attempts the test ends. */
function begin(count: number, signal = new AbortController().signal) {
  const addresses = Array.from({ length: count }, (_, at) => `127.0.0.${at + 1}`);
  const attempts = [];
  const result = dial("shop.test", { resolve: async () => addresses, networks, signal, timeoutMs: 200 }, (_, own) => {
    const attempt = { ...Promise.withResolvers(), signal: own };
    own.addEventListener("abort", () => attempt.reject(new Error("aborted")));
    attempts.push(attempt);
    return attempt.promise;
  }).catch((cause) => cause.code ?? cause.message);
  const untilAllBegun = async () => until("all attempts have begun", () => attempts.length === count);
  return { attempts, result, untilAllBegun };
}

const errorOf = (code: string) => Object.assign(new Error("failed"), { code });

test("a slow attempt goes on beside the later ones, and all but the winner are closed", async () => {
  const { attempts, result, untilAllBegun } = begin(4);
  await untilAllBegun();
  attempts[3].reject(errorOf("ECONNREFUSED"));
  attempts[0].resolve("first");
  attempts[1].resolve("second");
  expect([await result, attempts.map(({ signal }) => signal.aborted)]).toEqual(["first", [false, true, true, true]]);
});

test("a timeout closes all attempts", async () => {
  const timeout = new AbortController();
  const { attempts, result, untilAllBegun } = begin(2, timeout.signal);
  await untilAllBegun();
  timeout.abort();
  expect([await result, attempts.map(({ signal }) => signal.aborted)]).toEqual(["aborted", [true, true]]);
});

test.each([
  ["ENETUNREACH ECONNREFUSED", "ECONNREFUSED"],
  ["ECONNREFUSED ENETUNREACH", "ECONNREFUSED"],
  ["ENETUNREACH EAFNOSUPPORT", "ENETUNREACH"],
  // This host can reach the address, so it lacks a port, and the service may work there.
  ["ECONNREFUSED EADDRNOTAVAIL", "EADDRNOTAVAIL"],
])("after the failures %s, the error is %s", async (codes, wanted) => {
  const { attempts, result, untilAllBegun } = begin(2);
  await untilAllBegun();
  for (const [at, code] of codes.split(" ").entries()) attempts[at].reject(errorOf(code));
  expect(await result).toBe(wanted);
});
