// The messages of etcd's API, version 3, with the numbers and names of its own declarations.
import {
  bytes,
  encodableList,
  flag,
  id,
  inner,
  list,
  long,
  message,
  named,
  number,
  text,
  type GivenOf,
  type Message,
  type ValueOf,
} from "./message.ts";

export const Empty = message({});

export const Header = message({ cluster_id: long(1), member_id: long(2), revision: number(3), raft_term: number(4) });
const header = inner(1, () => Header);
export const OnlyHeader = message({ header });

export const KeyValue = message({
  key: bytes(1),
  create_revision: number(2),
  mod_revision: number(3),
  version: number(4),
  value: bytes(5),
  lease: long(6),
});

export const RangeRequest = message({
  key: bytes(1),
  range_end: bytes(2),
  limit: number(3),
  revision: number(4),
  sort_order: named(5, ["NONE", "ASCEND", "DESCEND"]),
  sort_target: named(6, ["KEY", "VERSION", "CREATE", "MOD", "VALUE"]),
  serializable: flag(7),
  keys_only: flag(8),
  count_only: flag(9),
  min_mod_revision: number(10),
  max_mod_revision: number(11),
  min_create_revision: number(12),
  max_create_revision: number(13),
});
export const RangeResponse = message({
  header,
  kvs: encodableList(inner(2, () => KeyValue)),
  more: flag(3),
  count: number(4),
});

export const RangeStreamResponse = message({ range_response: inner(1, () => RangeResponse) });

export const PutRequest = message({
  key: bytes(1),
  value: bytes(2),
  lease: long(3),
  prev_kv: flag(4),
  ignore_value: flag(5),
  ignore_lease: flag(6),
});
export const PutResponse = message({ header, prev_kv: inner(2, () => KeyValue) });

export const DeleteRangeRequest = message({ key: bytes(1), range_end: bytes(2), prev_kv: flag(3) });
export const DeleteRangeResponse = message({
  header,
  deleted: number(2),
  prev_kvs: encodableList(inner(3, () => KeyValue)),
});

export const Compare = message({
  result: named(1, ["EQUAL", "GREATER", "LESS", "NOT_EQUAL"]),
  target: named(2, ["VERSION", "CREATE", "MOD", "VALUE", "LEASE"]),
  key: bytes(3),
  version: number(4),
  create_revision: number(5),
  mod_revision: number(6),
  value: bytes(7),
  lease: long(8),
  range_end: bytes(64),
});

export interface TxnRequestValue {
  readonly compare: readonly ValueOf<typeof Compare>[];
  readonly success: readonly RequestOpValue[];
  readonly failure: readonly RequestOpValue[];
}
export interface RequestOpValue {
  readonly request_range: ValueOf<typeof RangeRequest> | undefined;
  readonly request_put: ValueOf<typeof PutRequest> | undefined;
  readonly request_delete_range: ValueOf<typeof DeleteRangeRequest> | undefined;
  readonly request_txn: TxnRequestValue | undefined;
}
export const RequestOp: Message<RequestOpValue, unknown> = message({
  request_range: inner(1, () => RangeRequest),
  request_put: inner(2, () => PutRequest),
  request_delete_range: inner(3, () => DeleteRangeRequest),
  request_txn: inner(4, () => TxnRequest),
});
export const TxnRequest: Message<TxnRequestValue, unknown> = message({
  compare: list(inner(1, () => Compare)),
  success: list(inner(2, () => RequestOp)),
  failure: list(inner(3, () => RequestOp)),
});

/** Konsul's own. */
export const CopyRequest = message({ compare: list(inner(1, () => Compare)), kvs: list(inner(2, () => KeyValue)) });

/** A message, or its bytes. */
type Sent<M> = GivenOf<M> | Uint8Array;

export interface TxnResponseGiven {
  readonly header?: Sent<typeof Header>;
  readonly succeeded?: boolean;
  readonly responses?: readonly (ResponseOpGiven | Uint8Array)[];
}
export interface ResponseOpGiven {
  readonly response_range?: Sent<typeof RangeResponse>;
  readonly response_put?: Sent<typeof PutResponse>;
  readonly response_delete_range?: Sent<typeof DeleteRangeResponse>;
  readonly response_txn?: TxnResponseGiven | Uint8Array;
}
export const ResponseOp: Message<unknown, ResponseOpGiven> = message({
  response_range: inner(1, () => RangeResponse),
  response_put: inner(2, () => PutResponse),
  response_delete_range: inner(3, () => DeleteRangeResponse),
  response_txn: inner(4, () => TxnResponse),
});
export const TxnResponse: Message<unknown, TxnResponseGiven> = message({
  header,
  succeeded: flag(2),
  responses: list(inner(3, () => ResponseOp)),
});

export const CompactionRequest = message({ revision: number(1), physical: flag(2) });

export const Event = message({
  type: named(1, ["PUT", "DELETE"]),
  kv: inner(2, () => KeyValue),
  prev_kv: inner(3, () => KeyValue),
});
export const WatchCreate = message({
  key: bytes(1),
  range_end: bytes(2),
  start_revision: number(3),
  progress_notify: flag(4),
  filters: list(named(5, ["NOPUT", "NODELETE"])),
  prev_kv: flag(6),
  watch_id: id(7),
  fragment: flag(8),
});
export const WatchRequest = message({
  create_request: inner(1, () => WatchCreate),
  cancel_request: inner(2, () => message({ watch_id: id(1) })),
  progress_request: inner(3, () => Empty),
});
export const WatchResponse = message({
  header,
  watch_id: id(2),
  created: flag(3),
  canceled: flag(4),
  compact_revision: number(5),
  cancel_reason: text(6),
  fragment: flag(7),
  events: list(inner(11, () => Event)),
});

export const LeaseGrantRequest = message({ TTL: number(1), ID: long(2) });
export const LeaseGrantResponse = message({ header, ID: long(2), TTL: number(3), error: text(4) });
export const LeaseIdMessage = message({ ID: long(1) });
export const LeaseKeepAliveResponse = message({ header, ID: long(2), TTL: number(3) });
export const LeaseTimeToLiveRequest = message({ ID: long(1), keys: flag(2) });
export const LeaseTimeToLiveResponse = message({
  header,
  ID: long(2),
  TTL: number(3),
  grantedTTL: number(4),
  keys: list(bytes(5)),
});
export const LeaseLeasesResponse = message({ header, leases: list(inner(2, () => LeaseIdMessage)) });

export const Member = message({
  ID: long(1),
  name: text(2),
  peerURLs: list(text(3)),
  clientURLs: list(text(4)),
  isLearner: flag(5),
});
export const MemberListRequest = message({ linearizable: flag(1) });
export const MemberListResponse = message({ header, members: list(inner(2, () => Member)) });
export const StatusResponse = message({
  header,
  version: text(2),
  dbSize: number(3),
  leader: long(4),
  raftIndex: number(5),
  raftTerm: number(6),
  raftAppliedIndex: number(7),
  errors: list(text(8)),
  dbSizeInUse: number(9),
  isLearner: flag(10),
  storageVersion: text(11),
  dbSizeQuota: number(12),
});
const Alarm = message({ memberID: long(1), alarm: named(2, ["NONE", "NOSPACE", "CORRUPT"]) });
export const AlarmResponse = message({ header, alarms: list(inner(2, () => Alarm)) });
export const HashKVRequest = message({ revision: number(1) });
export const HashKVResponse = message({
  header,
  hash: number(2),
  compact_revision: number(3),
  hash_revision: number(4),
});

export const HealthCheckRequest = message({ service: text(1) });
export const HealthCheckResponse = message({
  status: named(1, ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"]),
});

export const AuthenticateRequest = message({ name: text(1), password: text(2) });
export const AuthenticateResponse = message({ header, token: text(2) });
export const AuthStatusResponse = message({ header, enabled: flag(2), authRevision: number(3) });
export const NameRequest = message({ name: text(1) });
export const RoleRequest = message({ role: text(1) });
const UserOptions = message({ no_password: flag(1) });
export const UserAddRequest = message({
  name: text(1),
  password: text(2),
  options: inner(3, () => UserOptions),
  hashedPassword: text(4),
});
export const UserPasswordRequest = message({ name: text(1), password: text(2), hashedPassword: text(3) });
export const UserGrantRequest = message({ user: text(1), role: text(2) });
export const UserRevokeRequest = message({ name: text(1), role: text(2) });
export const UsersResponse = message({ header, users: list(text(2)) });
export const RolesResponse = message({ header, roles: list(text(2)) });
export const Permission = message({
  permType: named(1, ["READ", "WRITE", "READWRITE"]),
  key: bytes(2),
  range_end: bytes(3),
});
export const RoleGrantRequest = message({ name: text(1), perm: inner(2, () => Permission) });
export const RoleRevokeRequest = message({ role: text(1), key: bytes(2), range_end: bytes(3) });
export const RoleGetResponse = message({ header, perm: list(inner(2, () => Permission)) });

export const LockRequest = message({ name: bytes(1), lease: long(2) });
export const LockResponse = message({ header, key: bytes(2) });
export const UnlockRequest = message({ key: bytes(1) });

export const LeaderKey = message({ name: bytes(1), key: bytes(2), rev: number(3), lease: long(4) });
export const CampaignRequest = message({ name: bytes(1), lease: long(2), value: bytes(3) });
export const CampaignResponse = message({ header, leader: inner(2, () => LeaderKey) });
export const ProclaimRequest = message({ leader: inner(1, () => LeaderKey), value: bytes(2) });
export const ResignRequest = message({ leader: inner(1, () => LeaderKey) });
export const LeaderRequest = message({ name: bytes(1) });
export const LeaderResponse = message({ header, kv: inner(2, () => KeyValue) });
