import { expect, test } from "bun:test";
import { bestTimeToAsk, hasSwitched, isRevokedInEtcd } from "./lease-notes.ts";

/** A lease of 60 s, whose copy was renewed at 1,000,300, and which had 50 s left in etcd. */
const NOTES = { stamp: 1, endsFrom: 1_060_295, endsUntil: 1_060_305, lastsInEtcd: 1_050_000, switched: 0 };

const seen = (at: number, endsAt?: number) => ({
  ttl: endsAt === undefined ? 0 : 60,
  left: endsAt === undefined ? 0 : Math.floor((endsAt - at) / 1000),
  askedAt: at,
  answeredAt: at,
});

test("at the best time, whole seconds tell an untouched copy from one that was renewed just afterwards", () => {
  for (let now = 1_000_400; now < 1_058_000; now += 137) {
    const at = bestTimeToAsk(NOTES, now);
    expect(at - now).toBeWithin(0, 1000);
    const verdicts = [1_060_300, 1_060_350].map((endsAt) => hasSwitched(NOTES, seen(at), seen(at, endsAt)));
    expect(verdicts).toEqual([false, true]);
  }
});

test("a copy that is gone before its time was revoked by its holder", () => {
  const verdicts = [1_060_000, 1_060_300].map((at) => hasSwitched(NOTES, seen(at, 1_100_000), seen(at)));
  expect(verdicts).toEqual([true, false]);
});

test("a holder counts as switched until it renews its lease in etcd again", () => {
  const [notes, at] = [{ ...NOTES, switched: 1 }, 1_020_000];
  const verdicts = [undefined, 1_050_999, 1_075_000].map((end) =>
    hasSwitched(notes, seen(at, end), seen(at, 1_060_300)),
  );
  expect(verdicts).toEqual([true, true, false]);
});

test("a lease that may have expired in etcd does not count as revoked", () => {
  expect([1_049_999, 1_050_000].map((at) => isRevokedInEtcd(NOTES, seen(at)))).toEqual([true, false]);
});
