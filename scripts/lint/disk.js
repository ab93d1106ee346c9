// Code that runs on the main thread of a serving agent reaches the disk only through `src/disk`.

/** Where files may be used directly, and why. A path below `src` without its extension, or a directory. */
const EXCEPTIONS = {
  "the module itself": ["disk/"],
  "commands and the build": ["cli/", "agent/offline/", "agent/unfinished", "ui/bundle"],
  Workers: [
    ...["directory-files", "directory-names"].map((name) => `backup/store/${name}`),
    ...["history-file", "history.worker"].map((name) => `history/${name}`),
    ..."dir-lock failures log-database log-inspection log-opening log-service renewal snapshot-database snapshot-service witness"
      .split(" ")
      .map((name) => `storage/${name}`),
  ],
  "before a node serves, or when it has stopped serving": [
    "agent/client/identity",
    "agent/data-directory",
    "agent/member-directory",
    "agent/server/history/open-history",
    ...["blank-cluster", "formation-file", "lost-membership", "own-leave"].map(
      (name) => `agent/server/membership/${name}`,
    ),
    ...["files", "folder-mark", "member-record", "private-files", "quarantine"].map((name) => `storage/${name}`),
  ],
  "/proc, /sys, /dev, and files in the executable": [
    "agent/server/memory-guard",
    "api/http/budget/kernel-sockets",
    "api/native/routes/swagger",
    "check/concurrency-limit",
    "check/probe",
    "cluster/autopilot/leader-health",
    "config/consul/interface-addresses",
    "config/memory",
    "storage/thread-priority",
    "telemetry/process-gauges",
  ],
  pipes: ["check/run-program"],
  "/etc/resolv.conf, for which a failover must not queue behind other disks": ["transport/resolve"],
};
/** The commands that run an agent. */
const AGENT_COMMANDS = /^cli\/(?:consul\/)?agent(?:\/|$)/;

const PACKAGES = /^(?:(?:node:)?fs(?:\/promises)?|(?:bun|node):sqlite)$/;
const PROPERTIES = /^(?:Bun\.(?:file|write|mmap|Glob|spawnSync|stdout|stderr)|process\.std(?:out|err))$/;
const MESSAGE = "may block the main thread, or exhaust the runtime's threads, if a disk hangs: use src/disk";

function isServing(filename) {
  const path = /.*\/src\/(.+)\.ts$/.exec(filename)?.[1];
  if (path === undefined || /\.test$|\/testing\//.test(path)) return false;
  const matches = (one) => (one.endsWith("/") ? path.startsWith(one) : path === one);
  return AGENT_COMMANDS.test(path) || !Object.values(EXCEPTIONS).flat().some(matches);
}

const offMainThread = {
  create(context) {
    if (!isServing(context.filename)) return {};
    return {
      Literal: (node) => {
        if (!PACKAGES.test(node.value) || node.parent.importKind === "type") return;
        if (node.parent.specifiers?.every(({ imported }) => imported?.name === "constants")) return;
        context.report({ node, message: `'${node.value}' ${MESSAGE}` });
      },
      MemberExpression: (node) => {
        const name = `${node.object.name}.${node.property.name}`;
        if (PROPERTIES.test(name)) context.report({ node, message: `${name} ${MESSAGE}` });
      },
    };
  },
};

export default { meta: { name: "disk" }, rules: { "off-main-thread": offMainThread } };
