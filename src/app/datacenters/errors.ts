import { ApiError } from "../errors.ts";

/** A failure of a request for or from another datacenter. Every API shows its message. */
export class DatacenterError extends ApiError {}

/** No link has the name that a request gives. */
export class UnlinkedError extends DatacenterError {
  constructor(name: string) {
    const advice = "`konsul datacenter list` shows the links";
    super("bad_request", `dc names "${name}", which is neither this datacenter nor a linked one: ${advice}`, {
      fields: { field: "dc" },
    });
  }
}
