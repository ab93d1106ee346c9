import type { MemberKey } from "../base/index.ts";
import type { Member } from "../node/index.ts";
import { askJoinState, type PeerCalls } from "./peer-calls.ts";

/**
 * Finds the cycle of members that have traded addresses with `first`, and returns their records with the new addresses.
 * It asks who responds at the recorded address of `first`, then at the recorded address of that member, and so on,
 * until `first` responds. Each must prove its key there, and advertise that address.
 *
 * So every address of the cycle has a proven new owner: silence frees none, and neither does a copy of a member that
 * still runs at its own. Undefined: there is no such cycle. A chain that ends at a free address needs no trade, because
 * its members move one by one, from that end.
 */
export async function findAddressTrade(
  calls: Pick<PeerCalls, "ask">,
  members: ReadonlyMap<MemberKey, Member>,
  first: Member,
): Promise<readonly Member[] | undefined> {
  const traders: Member[] = [];
  let { address } = first;
  while (traders.length < members.size) {
    const { peer } = await askJoinState(calls, address);
    if (peer?.address !== address) return undefined;
    const member = members.get(peer.key);
    if (member === undefined || member.publicKey !== peer.publicKey || member.address === address) return undefined;
    traders.push({ ...member, address });
    if (member.id === first.id) return traders;
    address = member.address;
  }
  return undefined;
}
