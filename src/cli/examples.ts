export interface Example {
  readonly lines: readonly string[];
  /** Why the runbook of docs/reference/cli.md, which has one agent, cannot run it. It is still parsed by a test. */
  readonly notRun?: string;
}

const CLUSTER = "needs several servers";
const STOPPED = "needs the data directory of a stopped server";
const STORE = "needs a continuous backup";
const PROVIDER = "needs an identity provider";
const SETUP = "part of the setup above";

/**
 * Examples for each command, shown in its help, the man page and docs/reference/cli.md. A test runs that page from top to bottom,
 * so an example can rely on the setup there and on those of earlier commands.
 */
export const EXAMPLES: Readonly<Record<string, Example>> = {
  agent: {
    lines: [
      "konsul agent --dev",
      "konsul agent --config /etc/konsul/konsul.yaml",
      "konsul agent --client --join 10.0.1.10:7000 --join-token-file agents.token",
      "for n in 1 2 3; do  # a cluster of three servers on this host",
      "  konsul agent --node-id n$n --node-name n$n --data-dir ./n$n --port 888$n \\",
      "    --dns-port 860$n --raft-bind-addr 127.0.0.1:700$n --bootstrap-expect 3 \\",
      "    --join-token secret --join 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003 &",
      "done",
    ],
    notRun: "runs until stopped",
  },
  "kv get": { lines: ["konsul kv get app/port"] },
  "kv put": { lines: ["konsul kv put app/port 8080", "konsul kv put app/banner 'Back at noon' --ttl 1h"] },
  "kv delete": { lines: ["konsul kv delete app/banner"] },
  "kv list": { lines: ["konsul kv list app/"] },
  "kv txn": {
    lines: [
      `echo '[{"op": "check-index", "key": "db/host", "index": 0}, {"op": "set", "key": "db/host", "value": "db-1"}]' > create.json`,
      "konsul kv txn create.json",
    ],
  },
  "kv history": { lines: ["konsul kv history app/port"] },
  "kv revert": { lines: ["konsul kv revert app/port"] },
  "kv erase": { lines: ["konsul kv erase app/banner --yes"] },
  "kv diff": {
    lines: ["INDEX=$(konsul kv history app/port | awk 'END { print $3 }')", "konsul kv diff app/ --from $INDEX"],
  },
  "kv copy": { lines: ["konsul kv copy app/ staging/"] },
  "kv move": { lines: ["konsul kv move staging/ test/"] },
  "kv watch": { lines: ["konsul kv watch --prefix app/"], notRun: "runs until stopped" },
  "kv export": { lines: ["konsul kv export app/ > app.jsonl", "konsul kv export app/ --dir config"] },
  "kv env": { lines: ["konsul kv env app/ -- printenv PORT", "konsul kv env app/"] },
  "kv import": { lines: ["konsul kv import app.jsonl"] },
  "kv sync": {
    lines: [
      "konsul kv sync config app/ --prune --strict --dry-run",
      "konsul kv sync config app/ --prune --strict --yes",
      "konsul kv sync --from-keys app/ next/app/ --prune --exclude secrets/ --yes",
    ],
  },
  "kv mirror": {
    lines: ["konsul kv mirror app/ --from east --from-token-file east.token --service mirror-app"],
    notRun: "needs a second cluster",
  },
  watch: { lines: ["konsul watch --key app/port --once -- tee port.txt"] },
  lock: { lines: ["konsul lock jobs/report --wait 1m -- echo 'writing the report'"] },
  "session list": { lines: ["konsul session list"] },
  "session create": {
    lines: [
      "export SESSION=$(konsul session create --ttl 10m --name deploy)",
      "konsul kv put locks/deploy host-1 --acquire $SESSION",
    ],
  },
  "session get": { lines: ["konsul session get $SESSION"] },
  "session renew": { lines: ["konsul session renew $SESSION"] },
  "session delete": { lines: ["konsul kv put locks/deploy '' --release $SESSION", "konsul session delete $SESSION"] },
  "service list": { lines: ["konsul service list"] },
  "service get": { lines: ["konsul service get web --passing"] },
  "service register": { lines: ["konsul service register db --address 192.0.2.5 --port 5432 --tag primary --ttl 30s"] },
  "service deregister": { lines: ["konsul service deregister db"] },
  "service heartbeat": { lines: ["konsul service heartbeat web"] },
  "service maintenance": {
    lines: [
      "konsul service maintenance web --enable --reason deploy --yes",
      "konsul service maintenance web --disable",
    ],
  },
  "cluster autopilot get": { lines: ["konsul cluster autopilot get"] },
  "cluster autopilot set": { lines: ["konsul cluster autopilot set dead_server_after=1h"] },
  "cluster autopilot state": { lines: ["konsul cluster autopilot state"] },
  health: { lines: ["konsul health --ready"] },
  "cluster status": { lines: ["konsul cluster status"] },
  "cluster wait": { lines: ["konsul cluster wait", "konsul cluster wait --voters 1 --timeout 30s"] },
  "cluster can-stop": { lines: ["konsul cluster can-stop 10.0.1.11"], notRun: CLUSTER },
  top: { lines: ["konsul top --once", "konsul top --sort added --json", "konsul top --keys"] },
  "cluster leader": { lines: ["konsul cluster leader"] },
  "cluster peers": { lines: ["konsul cluster peers"] },
  "cluster config": { lines: ["konsul cluster config"] },
  "cluster snapshot": { lines: ["konsul cluster snapshot"] },
  "cluster health": { lines: ["konsul cluster health"] },
  "cluster upgrade finalize": { lines: ["konsul cluster upgrade finalize"] },
  "cluster upgrade": { lines: ["konsul cluster upgrade"] },
  "cluster join": { lines: ["konsul cluster join --address 10.0.1.13:7000"], notRun: CLUSTER },
  leave: { lines: ["konsul leave --http-addr http://10.0.1.13:8888"], notRun: CLUSTER },
  "cluster leave": { lines: ["konsul cluster leave node-13"], notRun: CLUSTER },
  "cluster transfer": { lines: ["konsul cluster transfer --to node-11"], notRun: CLUSTER },
  "cluster promote": { lines: ["konsul cluster promote node-12"], notRun: CLUSTER },
  "cluster accept-size": { lines: ["konsul cluster accept-size"] },
  "cluster demote": { lines: ["konsul cluster demote node-12"], notRun: CLUSTER },
  "machine list": { lines: ["konsul machine list"] },
  "machine maintenance": {
    lines: [
      "konsul machine maintenance app-04 --enable --dry-run",
      "konsul machine maintenance app-04 --enable --reason 'kernel upgrade'",
      "konsul machine maintenance app-04 --disable",
    ],
    notRun: "needs a client agent",
  },
  "machine remove": { lines: ["konsul machine remove app-04"], notRun: "needs a dead client agent" },
  "datacenter invite": {
    lines: [
      "konsul datacenter invite west > invitation",
      "konsul datacenter invite west --address konsul.east.example.com:8888",
    ],
  },
  "datacenter link": { lines: ["konsul datacenter link invitation"], notRun: "needs a second cluster" },
  "datacenter list": { lines: ["konsul datacenter list"] },
  "datacenter unlink": { lines: ["konsul datacenter unlink west"] },
  "snapshot save": { lines: ["konsul snapshot save backup.konsul"] },
  "snapshot inspect": { lines: ["konsul snapshot inspect backup.konsul"] },
  "snapshot restore": {
    lines: [
      "konsul snapshot restore backup.konsul --dry-run",
      "konsul snapshot restore backup.konsul --prefix web/ --dry-run",
    ],
  },
  "backup keygen": { lines: ["konsul backup keygen backup.key"] },
  "backup status": { lines: ["konsul backup status"], notRun: STORE },
  "backup list": {
    lines: [
      "konsul backup list --config server.yaml",
      "konsul backup list --backup-url s3://bucket/konsul/prod --backup-key-file backup.key",
    ],
    notRun: STORE,
  },
  "backup restore": {
    lines: [
      "konsul backup restore --config server.yaml --at 2h --dry-run",
      "konsul backup restore --config server.yaml --at 4711 --yes",
      "konsul backup restore --config server.yaml --at 3d --prefix web/ --yes",
    ],
    notRun: STORE,
  },
  "backup skip-restore": {
    lines: ["konsul backup skip-restore --yes"],
    notRun: "needs a cluster that waits for its backup",
  },
  "backup export": { lines: ["konsul backup export backup.konsul --config server.yaml --at 22:00"], notRun: STORE },
  "backup verify": { lines: ["konsul backup verify --config server.yaml"], notRun: STORE },
  "backup resolve": {
    lines: ["konsul backup resolve --config server.yaml --timeline 5e0c91aa --dry-run"],
    notRun: STORE,
  },
  "backup prune": { lines: ["konsul backup prune --config server.yaml --before 2d --dry-run"], notRun: STORE },
  "debug log": { lines: ["konsul debug log /var/lib/konsul --from 1000"], notRun: STOPPED },
  migrate: {
    lines: ["konsul migrate --from http://consul.example:8500", "konsul migrate --from-etcd http://etcd.example:2379"],
    notRun: "needs a running Consul or etcd",
  },
  debug: { lines: ["konsul debug --out bundle.zip --profile 0"] },
  "recover inspect": { lines: ["konsul recover inspect /var/lib/konsul"], notRun: STOPPED },
  recover: { lines: ["konsul recover --from /var/lib/konsul"], notRun: STOPPED },
  "acl bootstrap": { lines: ["export KONSUL_TOKEN=$(konsul acl bootstrap)"], notRun: SETUP },
  "acl token create": {
    lines: ["konsul acl token create --policy app --ttl 30d --description deploy > deploy.token"],
  },
  "acl token list": { lines: ["konsul acl token list"] },
  "acl token get": { lines: ["konsul acl token get --token-file deploy.token"] },
  "acl token update": { lines: ["konsul acl token update anonymous --description 'requests without a token'"] },
  "acl token delete": {
    lines: ["ACCESSOR=$(konsul acl token list | awk '/deploy/ { print $1 }')", "konsul acl token delete $ACCESSOR"],
  },
  "acl policy set": {
    lines: ["konsul acl policy set web --rule kv:prefix:web/:read,list --rule service:exact:web:register"],
  },
  "acl policy list": { lines: ["konsul acl policy list"] },
  "acl policy get": { lines: ["konsul acl policy get web"] },
  "acl policy delete": { lines: ["konsul acl policy delete web"] },
  "acl role set": {
    lines: ["konsul acl role set deploy --policy app --service-identity web --templated-policy konsul/key-prefix:web"],
  },
  "acl role list": { lines: ["konsul acl role list --policy app"] },
  "acl role get": { lines: ["konsul acl role get deploy"] },
  "acl role delete": { lines: ["konsul acl role delete deploy"] },
  "acl templated-policy list": { lines: ["konsul acl templated-policy list"] },
  "acl templated-policy get": { lines: ["konsul acl templated-policy get builtin/service web"] },
  "acl auth-method set": {
    lines: ["konsul acl auth-method set staging --type jwt --config ci.yaml --max-token-ttl 1h"],
  },
  "acl auth-method list": { lines: ["konsul acl auth-method list"] },
  "acl auth-method get": { lines: ["konsul acl auth-method get staging"] },
  "acl auth-method dry-run": { lines: [`echo '{"job": "deploy"}' | konsul acl auth-method dry-run ci --claims -`] },
  "acl auth-method delete": { lines: ["konsul acl auth-method delete staging"] },
  "acl binding-rule create": {
    lines: [
      "export RULE=$(konsul acl binding-rule create --method ci --selector 'value.job == web' --bind-type service --bind-name '${value.job}')",
    ],
  },
  "acl binding-rule list": { lines: ["konsul acl binding-rule list --method ci"] },
  "acl binding-rule get": { lines: ["konsul acl binding-rule get $RULE"] },
  "acl binding-rule update": { lines: ["konsul acl binding-rule update $RULE --selector 'value.job == shop'"] },
  "acl binding-rule delete": { lines: ["konsul acl binding-rule delete $RULE"] },
  "acl explain": {
    lines: ["konsul acl explain kv:write app/port", "konsul acl explain key:read app/ --prefix --json"],
  },
  login: {
    lines: [
      "konsul login",
      "konsul login --device",
      "konsul login --method ci --bearer-token-file job.jwt --token-sink-file konsul.token",
    ],
    notRun: PROVIDER,
  },
  logout: { lines: ["konsul logout", "konsul logout --token-file konsul.token"], notRun: PROVIDER },
  init: {
    lines: [
      "konsul init --servers 10.0.1.10,10.0.1.11,10.0.1.12 --datacenter prod --load-balancer konsul.example.com --out prod",
      "konsul init --servers 10.0.2.10 --backup s3://bucket/konsul/test --out test",
    ],
  },
  "tls rotate": { lines: ["konsul tls rotate prod --out prod-2"] },
  "tls ca create": { lines: ["konsul tls ca create"] },
  "tls cert create": {
    lines: ["konsul tls cert create --node node-10 --host 10.0.1.10", "konsul tls cert create --client kube-apiserver"],
  },
  "config validate": { lines: ["echo 'log_level: debug' > konsul.yaml", "konsul config validate konsul.yaml"] },
  scripts: { lines: ["konsul scripts"] },
  completion: { lines: ["source <(konsul completion bash)"] },
  version: { lines: ["konsul version"] },
};
