// What the log and the status advise while a cluster cannot accept writes.

export const FORMING_ADVICE =
  "start the missing servers. If the server that created the cluster is permanently lost, empty the data directories of all servers: no write was acknowledged";

export const RECOVERY_ADVICE =
  "stop all servers, run konsul recover on an intact one, and let the others join it with empty data directories";
