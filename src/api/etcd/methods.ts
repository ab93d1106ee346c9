import { AUTH_METHODS } from "./auth-methods.ts";
import { alarms, hashOfKeys, listMembers, noOperation, status } from "./cluster.ts";
import { checkHealth } from "./health.ts";
import { compact } from "./compaction.ts";
import { copy } from "./copy.ts";
import { campaign, leaderOf, lock, proclaim, resign, unlock } from "./elections.ts";
import { CODE, EtcdError } from "./errors.ts";
import { deleteRange } from "./delete-range.ts";
import { put, range } from "./keys.ts";
import { ASK_FOR_TTL, HOLD_LEASES, READ_LEASES } from "./lease-permissions.ts";
import { grant, listLeases, revoke, timeToLive } from "./leases.ts";
import * as M from "./messages.ts";
import { method, type Method } from "./method.ts";
import { SOME_KEYS } from "./screening.ts";
import { txn } from "./txn.ts";

/** Calls that are not implemented. `how` names the replacement. */
function unimplemented(how: string, calls: Readonly<Record<string, string>>): readonly Method[] {
  return Object.entries(calls).map(([name, path]) =>
    method(name, [path], {
      request: M.Empty,
      response: M.OnlyHeader,
      // It changes nothing.
      effect: "read",
      needs: undefined,
      handle: async (call) => {
        call.caller.open();
        throw new EtcdError(CODE.unimplemented, how);
      },
    }),
  );
}

/** All unary calls. The paths are those of etcd's gateway. */
export const METHODS: readonly Method[] = [
  method("KV/Range", ["kv/range"], {
    request: M.RangeRequest,
    response: M.RangeResponse,
    handle: range,
    needs: SOME_KEYS,
    effect: "read",
  }),
  method("KV/Put", ["kv/put"], {
    request: M.PutRequest,
    response: M.PutResponse,
    handle: put,
    needs: SOME_KEYS,
    effect: "write",
  }),
  method("KV/DeleteRange", ["kv/deleterange"], {
    request: M.DeleteRangeRequest,
    response: M.DeleteRangeResponse,
    handle: deleteRange,
    needs: SOME_KEYS,
    effect: "write",
  }),
  method("KV/Txn", ["kv/txn"], {
    request: M.TxnRequest,
    response: M.TxnResponse,
    handle: txn,
    needs: SOME_KEYS,
    effect: "write",
  }),
  method("KV/Copy", ["kv/copy"], {
    request: M.CopyRequest,
    response: M.TxnResponse,
    handle: copy,
    needs: SOME_KEYS,
    effect: "write",
  }),
  method("KV/Compact", ["kv/compaction"], {
    request: M.CompactionRequest,
    response: M.OnlyHeader,
    handle: compact,
    needs: SOME_KEYS,
    effect: "write",
  }),
  method("Lease/LeaseGrant", ["lease/grant"], {
    request: M.LeaseGrantRequest,
    response: M.LeaseGrantResponse,
    handle: grant,
    needs: HOLD_LEASES,
    effect: "write",
  }),
  method("Lease/LeaseRevoke", ["lease/revoke", "kv/lease/revoke"], {
    request: M.LeaseIdMessage,
    response: M.OnlyHeader,
    handle: revoke,
    needs: HOLD_LEASES,
    effect: "write",
  }),
  method("Lease/LeaseTimeToLive", ["lease/timetolive", "kv/lease/timetolive"], {
    request: M.LeaseTimeToLiveRequest,
    response: M.LeaseTimeToLiveResponse,
    handle: timeToLive,
    needs: ASK_FOR_TTL,
    effect: "read",
  }),
  method("Lease/LeaseLeases", ["lease/leases", "kv/lease/leases"], {
    request: M.Empty,
    response: M.LeaseLeasesResponse,
    handle: listLeases,
    needs: READ_LEASES,
    effect: "read",
  }),
  method("Lock/Lock", ["lock/lock"], {
    request: M.LockRequest,
    response: M.LockResponse,
    handle: lock,
    needs: SOME_KEYS,
    effect: "write",
    waits: true,
  }),
  method("Lock/Unlock", ["lock/unlock"], {
    request: M.UnlockRequest,
    response: M.OnlyHeader,
    handle: unlock,
    needs: SOME_KEYS,
    effect: "write",
  }),
  method("Election/Campaign", ["election/campaign"], {
    request: M.CampaignRequest,
    response: M.CampaignResponse,
    handle: campaign,
    needs: SOME_KEYS,
    effect: "write",
    waits: true,
  }),
  method("Election/Proclaim", ["election/proclaim"], {
    request: M.ProclaimRequest,
    response: M.OnlyHeader,
    handle: proclaim,
    needs: SOME_KEYS,
    effect: "write",
  }),
  method("Election/Leader", ["election/leader"], {
    request: M.LeaderRequest,
    response: M.LeaderResponse,
    handle: leaderOf,
    needs: SOME_KEYS,
    effect: "read",
  }),
  method("Election/Resign", ["election/resign"], {
    request: M.ResignRequest,
    response: M.OnlyHeader,
    handle: resign,
    needs: SOME_KEYS,
    effect: "write",
  }),
  method("Cluster/MemberList", ["cluster/member/list"], {
    request: M.MemberListRequest,
    response: M.MemberListResponse,
    handle: listMembers,
    needs: undefined,
    effect: "read",
  }),
  method("Maintenance/Status", ["maintenance/status"], {
    request: M.Empty,
    response: M.StatusResponse,
    handle: status,
    needs: undefined,
    effect: "read",
  }),
  method("Maintenance/Alarm", ["maintenance/alarm"], {
    request: M.Empty,
    response: M.AlarmResponse,
    handle: alarms,
    needs: undefined,
    effect: "read",
  }),
  method("Maintenance/Defragment", ["maintenance/defragment"], {
    request: M.Empty,
    response: M.OnlyHeader,
    handle: noOperation,
    needs: undefined,
    effect: "read",
  }),
  // Its messages are subsets of HashKV's, which is served at this path.
  method("Maintenance/Hash", ["maintenance/hash"], {
    request: M.HashKVRequest,
    response: M.HashKVResponse,
    handle: hashOfKeys,
    needs: SOME_KEYS,
    effect: "read",
  }),
  method("Maintenance/HashKV", ["maintenance/hashkv"], {
    request: M.HashKVRequest,
    response: M.HashKVResponse,
    handle: hashOfKeys,
    needs: SOME_KEYS,
    effect: "read",
  }),
  method("Health/Check", ["health/check"], {
    request: M.HealthCheckRequest,
    response: M.HealthCheckResponse,
    handle: checkHealth,
    needs: undefined,
    effect: "read",
  }),
  ...AUTH_METHODS,
  ...unimplemented("Only the setting acl.enabled of the servers disables authentication", {
    "Auth/AuthDisable": "auth/disable",
  }),
  ...unimplemented("Konsul manages its membership itself: use konsul cluster", {
    "Cluster/MemberAdd": "cluster/member/add",
    "Cluster/MemberRemove": "cluster/member/remove",
    "Cluster/MemberUpdate": "cluster/member/update",
    "Cluster/MemberPromote": "cluster/member/promote",
    "Maintenance/MoveLeader": "maintenance/transfer-leadership",
    "Maintenance/Downgrade": "maintenance/downgrade",
  }),
  ...unimplemented("Konsul has backups of its own: use konsul snapshot save", {
    "Maintenance/Snapshot": "maintenance/snapshot",
  }),
];
