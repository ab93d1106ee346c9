// The data of the cluster for which the templates beside this file were rendered.

/** The recordings list the server's node, whose name is otherwise that of the host. */
export const SETTINGS = { "raft.node_name": "vm" };

const KEYS: Readonly<Record<string, string | Uint8Array>> = {
  "app/name": "shop",
  "app/port": "8080",
  "app/empty": "",
  "app/ratio": "2.5",
  "app/is-open": "true",
  "app/hosts": "a.example, b.example,c.example",
  "app/text": "  first line\n\n  second <line> & 'more'\n",
  bytes: Uint8Array.of(0x61, 0xff, 0xc3, 0x28, 0xe2, 0x82, 0xac),
  "app/json": '{"b":[1,2.5,"x",null,true],"a":{"x":"y","n":12345678901}}',
  "app/yaml":
    "name: shop\nport: 80\nratio: 1.50\nis_open: yes\nday: 2024-05-06\nlist:\n  - a\n  - 012\nnone: ~\n7: seven\n",
  "app/": "",
  "app/db/": "",
  "app/db/host": "db.example",
  "app/db/port": "5432",
  "app/db/replica/host": "replica.example",
  "app/Größe": "zwölf",
  "weights/host1": "10",
  "weights/host2": "20",
  "with blank/a key": "yes",
  "many/b/1": "b1",
  "many/b/2": "b2",
  "many/a/1": "a1",
  "many/a10": "x",
  "many/a2": "y",
  many: "the key itself",
  manya: "beside",
};

const NODES = {
  host1: {
    ID: "11111111-1111-1111-1111-111111111111",
    Address: "10.0.0.1",
    TaggedAddresses: { lan: "10.0.0.1", wan: "198.51.100.1" },
    NodeMeta: { rack: "r1", zone: "north" },
  },
  host2: { Address: "10.0.0.2", NodeMeta: { rack: "r2" } },
  host3: { Address: "10.0.0.3" },
  host4: { Address: "10.0.0.4" },
};

const SERVICES: readonly (readonly [keyof typeof NODES, object?])[] = [
  [
    "host1",
    {
      ID: "web1",
      Service: "web",
      Port: 80,
      Tags: ["v1.2", "blue", "primary"],
      Meta: { version: "1.2", shard: "7", team: "a/b" },
      Weights: { Passing: 10, Warning: 1 },
      TaggedAddresses: { wan: { Address: "198.51.100.1", Port: 8080 } },
    },
  ],
  ["host1", { ID: "api-1", Service: "my-api_v2", Port: 90, Tags: ["x"] }],
  ["host2", { ID: "web2", Service: "web", Address: "10.1.0.2", Port: 81, Tags: ["blue"], Meta: { shard: "12" } }],
  ["host2", { ID: "web5", Service: "web", Port: 85, Tags: ["v1.2"] }],
  ["host2", { ID: "db", Service: "db", Port: 5432, Tags: ["primary", "a b"] }],
  ["host3", { ID: "web3", Service: "web", Port: 80, Tags: [], Meta: { version: "2", shard: "0" } }],
  ["host4", { ID: "web4", Service: "web", Port: 82, Tags: ["green"] }],
];

const CHECKS: readonly (readonly [keyof typeof NODES, object])[] = [
  ["host1", { CheckID: "disk", Name: "free space", Status: "passing", Output: "12 GB", Notes: "of /" }],
  ["host1", { CheckID: "web1-http", Name: "answers", ServiceID: "web1", Status: "passing" }],
  ["host2", { CheckID: "web2-http", Name: "answers", ServiceID: "web2", Status: "warning", Output: "slow" }],
  ["host3", { CheckID: "web3-http", Name: "answers", ServiceID: "web3", Status: "critical" }],
  ["host4", { CheckID: "_service_maintenance:web4", ServiceID: "web4", Status: "critical" }],
];

/** Puts the data into the cluster of the agent at this address. */
export async function fill(url: string): Promise<void> {
  const put = async (path: string, body: BodyInit): Promise<void> => {
    const answer = await fetch(`${url}/v1/${path}`, { method: "PUT", body });
    if (!answer.ok) throw new Error(`${path}: ${answer.status} ${await answer.text()}`);
  };
  for (const [key, value] of Object.entries(KEYS)) await put(`kv/${encodeURI(key)}`, value);
  const register = async (Node: keyof typeof NODES, more: object): Promise<void> =>
    put("catalog/register", JSON.stringify({ Node, ...NODES[Node], ...more }));
  for (const [node, Service] of SERVICES) await register(node, { Service });
  for (const [node, Check] of CHECKS) await register(node, { Check: { Node: node, ...Check } });
}
