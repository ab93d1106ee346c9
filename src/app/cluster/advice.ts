// What the log and the status advise while a cluster cannot accept writes.

/** One server's report is not enough: it may lag behind a quorum that has formed. */
export const FORMING_ADVICE =
  "start the missing servers. If the server that created the cluster is permanently lost, and every other one reports that the cluster is forming, no write was acknowledged: move the data directories of all servers aside";

export const RECOVER_STEPS =
  "stop all servers and run konsul recover --from DIR on the newest data directory, which konsul recover inspect DIR shows";

export const QUORUM_LOSS_ADVICE = `restart the unreachable servers with their data directories; if they are permanently lost, ${RECOVER_STEPS}`;

/** A server whose disk failed may have lost nothing, and may have entries that the others lack. */
export const RECOVERY_ADVICE = `restart these servers with their data directories; if they stay untrusted, ${RECOVER_STEPS}`;
