import { authenticate, authStatus } from "./authentication.ts";
import { alarms, hashOfKeys, listMembers, nothing, status } from "./cluster.ts";
import { checkHealth } from "./health.ts";
import { compact } from "./compaction.ts";
import { campaign, leaderOf, lock, proclaim, resign, unlock } from "./elections.ts";
import { CODE, EtcdError } from "./errors.ts";
import { deleteRange } from "./delete-range.ts";
import { put, range } from "./keys.ts";
import { grant, listLeases, revoke, timeToLive } from "./leases.ts";
import * as M from "./messages.ts";
import { method, type Method } from "./method.ts";
import { txn } from "./txn.ts";

/** Calls that are not implemented. `how` names the replacement. */
function refused(how: string, calls: Readonly<Record<string, string>>): readonly Method[] {
  return Object.entries(calls).map(([name, path]) =>
    method(name, [path], {
      request: M.Empty,
      response: M.OnlyHeader,
      // It changes nothing.
      effect: "read",
      answer: async (call) => {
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
    answer: range,
    effect: "read",
  }),
  method("KV/Put", ["kv/put"], { request: M.PutRequest, response: M.PutResponse, answer: put, effect: "write" }),
  method("KV/DeleteRange", ["kv/deleterange"], {
    request: M.DeleteRangeRequest,
    response: M.DeleteRangeResponse,
    answer: deleteRange,
    effect: "write",
  }),
  method("KV/Txn", ["kv/txn"], { request: M.TxnRequest, response: M.TxnResponse, answer: txn, effect: "write" }),
  method("KV/Compact", ["kv/compaction"], {
    request: M.CompactionRequest,
    response: M.OnlyHeader,
    answer: compact,
    effect: "write",
  }),
  method("Lease/LeaseGrant", ["lease/grant"], {
    request: M.LeaseGrantRequest,
    response: M.LeaseGrantResponse,
    answer: grant,
    effect: "write",
  }),
  method("Lease/LeaseRevoke", ["lease/revoke", "kv/lease/revoke"], {
    request: M.LeaseId,
    response: M.OnlyHeader,
    answer: revoke,
    effect: "write",
  }),
  method("Lease/LeaseTimeToLive", ["lease/timetolive", "kv/lease/timetolive"], {
    request: M.LeaseTimeToLiveRequest,
    response: M.LeaseTimeToLiveResponse,
    answer: timeToLive,
    effect: "read",
  }),
  method("Lease/LeaseLeases", ["lease/leases", "kv/lease/leases"], {
    request: M.Empty,
    response: M.LeaseLeasesResponse,
    answer: listLeases,
    effect: "read",
  }),
  method("Lock/Lock", ["lock/lock"], {
    request: M.LockRequest,
    response: M.LockResponse,
    answer: lock,
    effect: "write",
    waits: true,
  }),
  method("Lock/Unlock", ["lock/unlock"], {
    request: M.UnlockRequest,
    response: M.OnlyHeader,
    answer: unlock,
    effect: "write",
  }),
  method("Election/Campaign", ["election/campaign"], {
    request: M.CampaignRequest,
    response: M.CampaignResponse,
    answer: campaign,
    effect: "write",
    waits: true,
  }),
  method("Election/Proclaim", ["election/proclaim"], {
    request: M.ProclaimRequest,
    response: M.OnlyHeader,
    answer: proclaim,
    effect: "write",
  }),
  method("Election/Leader", ["election/leader"], {
    request: M.LeaderRequest,
    response: M.LeaderResponse,
    answer: leaderOf,
    effect: "read",
  }),
  method("Election/Resign", ["election/resign"], {
    request: M.ResignRequest,
    response: M.OnlyHeader,
    answer: resign,
    effect: "write",
  }),
  method("Cluster/MemberList", ["cluster/member/list"], {
    request: M.MemberListRequest,
    response: M.MemberListResponse,
    answer: listMembers,
    effect: "read",
  }),
  method("Maintenance/Status", ["maintenance/status"], {
    request: M.Empty,
    response: M.StatusResponse,
    answer: status,
    effect: "read",
  }),
  method("Maintenance/Alarm", ["maintenance/alarm"], {
    request: M.Empty,
    response: M.AlarmResponse,
    answer: alarms,
    effect: "read",
  }),
  method("Maintenance/Defragment", ["maintenance/defragment"], {
    request: M.Empty,
    response: M.OnlyHeader,
    answer: nothing,
    effect: "read",
  }),
  // Its messages are subsets of HashKV's, which 0.3.0 serves at this path.
  method("Maintenance/Hash", ["maintenance/hash"], {
    request: M.HashKVRequest,
    response: M.HashKVResponse,
    answer: hashOfKeys,
    effect: "read",
  }),
  method("Maintenance/HashKV", ["maintenance/hashkv"], {
    request: M.HashKVRequest,
    response: M.HashKVResponse,
    answer: hashOfKeys,
    effect: "read",
  }),
  method("Health/Check", ["health/check"], {
    request: M.HealthCheckRequest,
    response: M.HealthCheckResponse,
    answer: checkHealth,
    effect: "read",
  }),
  method("Auth/Authenticate", ["auth/authenticate"], {
    request: M.AuthenticateRequest,
    response: M.AuthenticateResponse,
    answer: authenticate,
    effect: "read",
  }),
  method("Auth/AuthStatus", ["auth/status"], {
    request: M.Empty,
    response: M.AuthStatusResponse,
    answer: authStatus,
    effect: "read",
  }),
  ...refused("Konsul has ACL tokens instead of users and roles, and a token is the password: use konsul acl", {
    "Auth/AuthEnable": "auth/enable",
    "Auth/AuthDisable": "auth/disable",
    "Auth/UserAdd": "auth/user/add",
    "Auth/UserGet": "auth/user/get",
    "Auth/UserList": "auth/user/list",
    "Auth/UserDelete": "auth/user/delete",
    "Auth/UserChangePassword": "auth/user/changepw",
    "Auth/UserGrantRole": "auth/user/grant",
    "Auth/UserRevokeRole": "auth/user/revoke",
    "Auth/RoleAdd": "auth/role/add",
    "Auth/RoleGet": "auth/role/get",
    "Auth/RoleList": "auth/role/list",
    "Auth/RoleDelete": "auth/role/delete",
    "Auth/RoleGrantPermission": "auth/role/grant",
    "Auth/RoleRevokePermission": "auth/role/revoke",
  }),
  ...refused("Konsul's servers join and leave by themselves: use konsul cluster", {
    "Cluster/MemberAdd": "cluster/member/add",
    "Cluster/MemberRemove": "cluster/member/remove",
    "Cluster/MemberUpdate": "cluster/member/update",
    "Cluster/MemberPromote": "cluster/member/promote",
    "Maintenance/MoveLeader": "maintenance/transfer-leadership",
    "Maintenance/Downgrade": "maintenance/downgrade",
  }),
  ...refused("Konsul has backups of its own: use konsul snapshot save", {
    "Maintenance/Snapshot": "maintenance/snapshot",
  }),
];
