// The parts of Prometheus' client that are used. Its index would also load its default collectors and its Pushgateway
// client, with Node's HTTP and zlib: several MiB in every agent.
import type * as Library from "@prometheus-io/client";

declare function require(name: "@prometheus-io/client/lib/counter.js"): typeof Library.Counter;
declare function require(name: "@prometheus-io/client/lib/gauge.js"): typeof Library.Gauge;
declare function require(name: "@prometheus-io/client/lib/histogram.js"): typeof Library.Histogram;
declare function require(name: "@prometheus-io/client/lib/registry.js"): typeof Library.Registry;

export type Counter = Library.Counter<string>;
export const Counter = require("@prometheus-io/client/lib/counter.js");
export type Gauge = Library.Gauge<string>;
export const Gauge = require("@prometheus-io/client/lib/gauge.js");
export type Histogram = Library.Histogram<string>;
export const Histogram = require("@prometheus-io/client/lib/histogram.js");
export const Registry = require("@prometheus-io/client/lib/registry.js");
