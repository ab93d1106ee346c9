// The start of a migration: a Patroni pair on a real etcd, beside a cluster from `konsul init`.
import { ETCD } from "../../conformance/etcd/server.ts";
import { readPages, type Block } from "../runbooks/pages.ts";
import { PRIMARY, REPLICA, settled, step, UNIT } from "./pair.ts";

const CONFIG = `scope: pg
name: host-\${ADDRESS##*.}
restapi: { listen: "$ADDRESS:8008", connect_address: "$ADDRESS:8008" }
bootstrap:
  dcs: { ttl: 60, loop_wait: 2, retry_timeout: 20 }
postgresql:
  listen: $ADDRESS:5432
  connect_address: $ADDRESS:5432
  data_dir: $MACHINE/patroni/data
  bin_dir: $(dirname "$(realpath "$(command -v postgres)")")
  authentication: { superuser: { username: postgres }, replication: { username: replicator, password: secret } }
  pg_hba: [local all all trust, host all all all trust, host replication all all trust]
  parameters: { unix_socket_directories: $MACHINE/patroni, shared_buffers: 16MB, fsync: "off" }`;

export const writeConfig = (section: string) => `cat > /etc/patroni/config.yml <<END\n${CONFIG}\n${section}\nEND`;

export const CLUSTER = [
  ...readPages().filter(({ tags }) => tags.get("tested") === "scripts"),
  step(`konsul init --servers 10.0.1.10,10.0.1.11,10.0.1.12 --etcd --out prod
    sh push.sh prod/server.yaml restart 10.0.1.10 10.0.1.11 10.0.1.12
    sh push.sh prod/client.yaml restart ${PRIMARY} ${REPLICA}
    . prod/admin.env
    konsul cluster wait --voters 3 --machines 2`),
];

/** `preparation` runs once etcd has been started. */
export const onEtcd = (section: string, preparation: readonly Block[] = []) => [
  step(`${ETCD} --data-dir etcd --listen-client-urls http://10.0.1.5:2379 --advertise-client-urls http://10.0.1.5:2379 \\
    --listen-peer-urls http://10.0.1.5:2380 > etcd.log 2>&1 &
    echo $! > etcd.pid`),
  ...preparation,
  step(`mkdir -p /etc/patroni $MACHINE/patroni\n${writeConfig(section)}`, `${PRIMARY},${REPLICA}`),
  step(`${UNIT} restart`, PRIMARY),
  settled("the leader", PRIMARY),
  step(`${UNIT} restart`, REPLICA),
  settled("a secondary", REPLICA),
];
