import type { ServiceLevel } from "../../../app/index.ts";

/** A problem that an operator should look at. */
export interface Item {
  readonly kind: string;
  readonly level: "warning" | "critical";
  readonly subject: { readonly server?: string; readonly service?: string };
  /** Wall clock in ms; undefined: this server does not know. */
  readonly since: number | undefined;
  readonly title: string;
  readonly text: string;
  /** A command line that helps if it is run on a server. */
  readonly command: string | null;
  /** How a service is for its clients. */
  readonly state?: ServiceLevel;
}
