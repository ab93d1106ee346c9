import { MANAGEMENT } from "../../app/index.ts";
import { authenticate, authStatus } from "./authentication.ts";
import * as M from "./messages.ts";
import { method, type Method } from "./method.ts";
import { addRole, deleteRole, getRole, grantPermission, listRoles, revokePermission } from "./roles.ts";
import {
  addUser,
  changePassword,
  deleteUser,
  enableAuthentication,
  getUser,
  grantRole,
  listUsers,
  revokeRole,
} from "./users.ts";

const WRITE = { response: M.OnlyHeader, needs: MANAGEMENT, effect: "write" } as const;
const LIST = { request: M.Empty, needs: MANAGEMENT, effect: "read" } as const;
/** The handler decides who may call it. */
const OPEN = { needs: undefined, effect: "read" } as const;

/** etcd's service `Auth`. */
export const AUTH_METHODS: readonly Method[] = [
  method("Auth/Authenticate", ["auth/authenticate"], {
    ...OPEN,
    request: M.AuthenticateRequest,
    response: M.AuthenticateResponse,
    handle: authenticate,
  }),
  method("Auth/AuthStatus", ["auth/status"], {
    ...OPEN,
    request: M.Empty,
    response: M.AuthStatusResponse,
    handle: authStatus,
  }),
  method("Auth/AuthEnable", ["auth/enable"], { ...LIST, response: M.OnlyHeader, handle: enableAuthentication }),
  method("Auth/UserAdd", ["auth/user/add"], { ...WRITE, request: M.UserAddRequest, handle: addUser }),
  method("Auth/UserDelete", ["auth/user/delete"], { ...WRITE, request: M.NameRequest, handle: deleteUser }),
  method("Auth/UserChangePassword", ["auth/user/changepw"], {
    ...WRITE,
    request: M.UserPasswordRequest,
    handle: changePassword,
  }),
  method("Auth/UserGrantRole", ["auth/user/grant"], { ...WRITE, request: M.UserGrantRequest, handle: grantRole }),
  method("Auth/UserRevokeRole", ["auth/user/revoke"], { ...WRITE, request: M.UserRevokeRequest, handle: revokeRole }),
  method("Auth/UserGet", ["auth/user/get"], {
    ...OPEN,
    request: M.NameRequest,
    response: M.RolesResponse,
    handle: getUser,
  }),
  method("Auth/UserList", ["auth/user/list"], { ...LIST, response: M.UsersResponse, handle: listUsers }),
  method("Auth/RoleAdd", ["auth/role/add"], { ...WRITE, request: M.NameRequest, handle: addRole }),
  method("Auth/RoleDelete", ["auth/role/delete"], { ...WRITE, request: M.RoleRequest, handle: deleteRole }),
  method("Auth/RoleGrantPermission", ["auth/role/grant"], {
    ...WRITE,
    request: M.RoleGrantRequest,
    handle: grantPermission,
  }),
  method("Auth/RoleRevokePermission", ["auth/role/revoke"], {
    ...WRITE,
    request: M.RoleRevokeRequest,
    handle: revokePermission,
  }),
  method("Auth/RoleGet", ["auth/role/get"], {
    ...OPEN,
    request: M.RoleRequest,
    response: M.RoleGetResponse,
    handle: getRole,
  }),
  method("Auth/RoleList", ["auth/role/list"], { ...LIST, response: M.RolesResponse, handle: listRoles }),
];
