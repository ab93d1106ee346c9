import { expect, mock, test } from "bun:test";
import { keyMatcher, teamTextOf } from "./key-matcher.ts";

const SERVICES = ["web", "shop-web", "shop-basket", "payments-api", "config-server", "data-eng-etl", "search_api"];

test.each([
  ["web", "web/port", "name"],
  ["web", "config/web/port", "name"],
  ["web", "config/webhook", undefined],
  ["shop-web", "shop/web/prod/db/url", "name"],
  ["shop-web", "config/shop-web/port", "name"],
  ["payments-api", "payments/payments_api.json", "name"],
  ["shop-web", "shop/prod/port", "team"],
  ["shop-web", "shop/default/db/host", "team"],
  ["shop-web", "shop/app.conf", "team"],
  ["shop-web", "shop/tenants/de/10037/limits.json", "team"],
  ["data-eng-etl", "data-eng/prod/port", "team"],
  ["search_api", "search/prod/port", "team"],
  ["shop-web", "shop/basket/prod/db/url", undefined],
  ["shop-web", "shop/prod/shop-basket.yaml", undefined],
  ["shop-web", "shopping/prod/port", undefined],
  ["shop-web", "shop-eu/prod/port", undefined],
  ["shop-web", "payments/shop/port", undefined],
  ["shop-web", "shop", undefined],
  ["shop-web", "/shop/port", undefined],
  ["mirror-app", "konsul/mirror/app/", undefined],
  ["config-server", "config/shop-web/port", undefined],
])("%s has the key %s by: %s", (name, key, by) => {
  const match = keyMatcher({ names: [name], ofTeams: [name], services: () => SERVICES })(key);
  expect(match).toEqual(by && { by, name });
  if (by === "team") expect(key.replaceAll("-", "/")).toContain(teamTextOf(name));
});

test("a whole name wins over the team of an earlier one", () => {
  const names = ["shop-web", "shop-basket"];
  const matchOf = keyMatcher({ names, ofTeams: names, services: () => SERVICES });
  expect(matchOf("shop/basket/port")).toEqual({ by: "name", name: "shop-basket" });
});

test("only a key of the team has all services listed, and only once", () => {
  const services = mock(() => SERVICES);
  const matchOf = keyMatcher({ names: ["shop-web"], ofTeams: ["shop-web"], services });
  for (const key of ["shop/web/port", "payments/port"]) matchOf(key);
  expect(services).toHaveBeenCalledTimes(0);
  for (const key of ["shop/prod/port", "shop/test/port"]) matchOf(key);
  expect(services).toHaveBeenCalledTimes(1);
});
