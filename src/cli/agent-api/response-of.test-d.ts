// The type check runs this test: it fails if a line that is expected to be an error compiles.
import type { Client } from "./client.ts";
import { listIn } from "./json-record.ts";

export async function misspeltFields(client: Client, name: string): Promise<readonly unknown[]> {
  const leader = await client.json("GET", "/cluster/leader");
  const machine = await client.json("GET", `/machines/${name}?consistent`);
  const maintenance = await client.change("PUT", `/services/${name}/maintenance`);
  const machines = await client.json("GET", "/machines");
  const unknown = await client.json("GET", name);
  // oxlint-disable-next-line typescript/no-unsafe-return -- an expected error has the type any
  return [
    [leader.http_address, machine.name, maintenance.message, listIn(machines, "machines"), unknown["anything"]],
    // @ts-expect-error -- after a literal path
    leader.http_adress,
    // @ts-expect-error -- after a template with a query
    machine["nmae"],
    // @ts-expect-error -- after a write to a path with a name in its middle
    maintenance["mesage"],
    // @ts-expect-error -- the name of a list
    listIn(machines, "machine"),
  ];
}
