// Operators know a server by its host name, which is its node name by default. Its ID is usually generated.

export interface NamedServer {
  readonly id: string;
  readonly name: string;
}

/** The server with this ID, or else all with this name. */
export function serversCalled<Server extends NamedServer>(
  servers: readonly Server[],
  idOrName: string,
): readonly Server[] {
  const withId = servers.find(({ id }) => id === idOrName);
  if (withId !== undefined) return [withId];
  return servers.filter(({ name }) => name !== "" && name.toLowerCase() === idOrName.toLowerCase());
}

/** The name of the server with this ID. It is the ID if the name is unknown, or does not select that server. */
export function serverName(servers: readonly NamedServer[], id: string): string {
  const name = servers.find((one) => one.id === id)?.name ?? id;
  const [meant, other] = serversCalled(servers, name);
  return meant?.id === id && other === undefined ? name : id;
}

/** Such as ` (db-1)`, to follow an ID in a message. Empty if the name adds nothing. */
export function nameSuffix(servers: readonly NamedServer[], id: string): string {
  const name = serverName(servers, id);
  return name === id ? "" : ` (${name})`;
}
