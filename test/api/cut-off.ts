// Drops the traffic between one in-process server and the others, while its clients still reach it.
import type { ConnectionEvents } from "../../src/transport/connection.ts";
import { Connections } from "../../src/transport/connections.ts";

/** Call it before the servers start. `end` restores the transport for the next test file. */
export function partitionable() {
  const dial = Reflect.get(Connections.prototype, "dial");
  const accept = Reflect.get(Connections.prototype, "accept");
  /** By server: the node IDs of its peers. Only the server that is cut off lacks its ID among them. */
  const peersOf = new WeakMap<Connections, Set<string>>();
  let cutId: string | undefined;
  const filtered = (own: Connections, events: ConnectionEvents): ConnectionEvents => {
    const peers = peersOf.getOrInsert(own, new Set());
    let peerId = "";
    return {
      ...events,
      onReady: (connection, peer) => {
        peerId = peer.id;
        peers.add(peerId);
        events.onReady(connection, peer);
      },
      onFrame: (connection, frame) => {
        const isDropped = cutId !== undefined && (peerId === cutId || !peers.has(cutId));
        if (!isDropped) events.onFrame(connection, frame);
      },
    };
  };
  Connections.prototype.dial = function (this: Connections, target, events, onFailure) {
    return dial.call(this, target, filtered(this, events), onFailure);
  };
  Connections.prototype.accept = function (this: Connections, remote, events) {
    return accept.call(this, remote, filtered(this, events));
  };
  return {
    cutOff: (nodeId: string | undefined) => void (cutId = nodeId),
    end: () => void Object.assign(Connections.prototype, { dial, accept }),
  };
}
