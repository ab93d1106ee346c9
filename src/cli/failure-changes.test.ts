import { expect, test } from "bun:test";
import { rangeBefore } from "./failure-changes.ts";

const at = (time) => `2026-05-01T${time}:00.000Z`;
const instance = (status, time, name = "http") => ({ status, since: at(time), checks: [{ name, status }] });

test("the range covers the latest failures, and no old one, warning, maintenance or lost node", () => {
  const returning = { ...instance("critical", "13:00"), day: [["maintenance", 0, null]] };
  const lost = instance("critical", "13:00", "serfHealth");
  lost.checks.push({ name: "http", status: "warning" });
  const others = [returning, instance("maintenance", "13:00"), lost];
  const failing = ["08:00", "12:00", "12:10"].map((time) => instance("critical", time));
  const warning = instance("warning", "13:00");
  expect(rangeBefore(others)).toBeUndefined();
  expect(rangeBefore([...others, warning])).toEqual({ since: at("12:30"), until: at("13:00") });
  expect(rangeBefore([...others, warning, ...failing])).toEqual({
    since: at("11:30"),
    until: at("12:10"),
  });
});
