// The parts of prom-client that are used. Its index would also load its default collectors and its Pushgateway client,
// with Node's HTTP and zlib: several MiB in every agent.
import type * as Library from "prom-client";

declare function require(name: "prom-client/lib/counter.js"): typeof Library.Counter;
declare function require(name: "prom-client/lib/gauge.js"): typeof Library.Gauge;
declare function require(name: "prom-client/lib/histogram.js"): typeof Library.Histogram;
declare function require(name: "prom-client/lib/registry.js"): typeof Library.Registry;

export type Counter = Library.Counter;
export const Counter = require("prom-client/lib/counter.js");
export type Gauge = Library.Gauge;
export const Gauge = require("prom-client/lib/gauge.js");
export type Histogram = Library.Histogram;
export const Histogram = require("prom-client/lib/histogram.js");
export const Registry = require("prom-client/lib/registry.js");
