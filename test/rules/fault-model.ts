/** A test file below the repository's top, and the title of one of its tests, or a part of it. */
type Proof = readonly [file: string, title: string];

const UNNOTICED = "test/integration/unnoticed-faults.test.ts";
const OLDER_COPY = "test/e2e/disk-faults/older-copy.test.ts";
const SECOND_CLUSTER = ["test/api/second-cluster.test.ts", "a second cluster that its former one has claimed"] as const;
const DIVERGED: Proof = [
  "test/e2e/disk-faults/diverged.test.ts",
  "a quorum of an older copy and a server that lags loses writes",
];

/** The tests of each fault in the table of docs/reference/guarantees.md. Those of a fault that is not noticed show the loss. */
export const FAULT_TESTS: Readonly<Record<string, readonly Proof[]>> = {
  "A server crashes or is killed": [
    ["test/e2e/sigkill.test.ts", "every acknowledged key is found with its exact bytes"],
    ["test/e2e/durability.test.ts", "synced on a quorum before its answer"],
  ],
  "All servers lose power at once": [["test/e2e/disk-faults/running.test.ts", "a power cut of all nodes at once"]],
  "The network is partitioned": [
    ["test/e2e/network-faults/network-faults.test.ts", "ten clients see one copy while the network is cut"],
  ],
  "A minority loses its disks": [
    ["test/e2e/forming.test.ts", "a node whose disk was lost comes back empty"],
    ["src/raft/membership/forming.test.ts", "no write is accepted until the expected voters are committed"],
  ],
  "All servers lose their disks, with continuous backup": [
    ["test/e2e/backup/disaster.test.ts", "under load, the data comes back"],
  ],
  "A disk is full": [["test/e2e/disk-faults/everywhere.test.ts", "nothing is acknowledged that is not kept"]],
  "All disks are slow": [
    ["src/raft/rules/f-transfer.test.ts", "without a faster voter it leads on"],
    ["src/raft/rules/f-transfer.test.ts", "a voter grants no pre-vote while it stores a vote"],
  ],
  "A disk hangs, or is too slow": [
    ["test/e2e/stalled-server.test.ts", "a leader whose disk hangs is replaced"],
    ["test/e2e/hung-disk.test.ts", "a client agent serves on a hung disk"],
    ["test/api/sick-server.test.ts", "every kind of caller leaves a server that is behind"],
  ],
  "An fsync fails, or files are damaged, truncated or missing": [
    ["test/storage/damage.test.ts", "no flipped bit, cut, deletion or older copy of a single file"],
    ["test/e2e/disk-faults/running.test.ts", "a disk that fails under a running node loses nothing"],
    ["test/e2e/disk-faults/alone.test.ts", "a single server exits when its disk fails"],
  ],
  "An older copy of a data directory meets a server that knows a later state": [
    [OLDER_COPY, "a recognised copy stays untrusted across restarts"],
  ],
  "A sole voter's older copy reaches a peer within 30 s of its start": [
    [OLDER_COPY, "a sole voter's older copy serves nothing while its peers are down"],
  ],
  "A follower returns without entries that it acknowledged to the present leader": [
    [UNNOTICED, "the leader notices that a follower has lost its last transaction"],
    [UNNOTICED, "unless the leader meets it"],
  ],
  "A server and its clone are connected to the same peers": [
    ["test/e2e/identity.test.ts", "neither of the two counts until one is gone"],
  ],
  "A leader contradicts entries that a server knows to be committed": [DIVERGED],
  "A bug gives a server different data": [["test/api/different-data.test.ts", "a follower that differs exits"]],
  "A second cluster of one server is reached by its former cluster": [
    SECOND_CLUSTER,
    ["test/api/second-cluster.test.ts", "although its server has been removed"],
  ],
  "An empty server with `bootstrap` or `bootstrap_expect: 1` gets no call from its former cluster within 3.5 s": [
    SECOND_CLUSTER,
    ["test/integration/former-cluster.test.ts", "without a call, a server creates its cluster"],
  ],
  "An older copy forms a quorum with servers that lag as far": [DIVERGED],
  "A sole voter's older copy has no peers, or they stay silent": [
    [OLDER_COPY, "whose peers stay silent serves old data"],
  ],
  "An older copy makes as many disk transactions as it lacks, and restarts, before it meets a peer that has its count":
    [[UNNOTICED, "an older copy that writes past its recorded number"]],
  "A server and its clone are each seen by different peers": [[UNNOTICED, "that different peers see make two quorums"]],
  "A leader is resumed from a VM snapshot with memory": [[UNNOTICED, "a leader that is resumed with its memory"]],
  "A follower is resumed from a VM snapshot with memory, and votes before a leader meets it": [
    [UNNOTICED, "a follower that is resumed with its memory elects a server that lacks a write"],
  ],
  "A power cut also damages the last transaction before it": [
    ["test/storage/late-witness.test.ts", "a damaged last transaction is dropped unnoticed"],
    [UNNOTICED, "takes a write with it if the leader fails too"],
  ],
  "A disk acknowledges syncs that it has not done, and loses power": [
    ["test/storage/late-witness.test.ts", "transactions that a disk never synced are lost unnoticed"],
    [UNNOTICED, "disks that lie about syncs lose a write"],
  ],
};
