// What the log and the status advise while a cluster cannot accept writes.

/** One server's report is not enough: it may lag behind a quorum that has formed. */
export const FORMING_ADVICE =
  "start the missing servers. If the server that created the cluster is permanently lost, and every other one reports that the cluster is forming, no write was acknowledged: empty the data directories of all servers";

export const RECOVERY_ADVICE =
  "stop all servers, run konsul recover on an intact one, and let the others join it with empty data directories";
