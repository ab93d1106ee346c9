import { keyText } from "../../../base/index.ts";
import {
  isOnKey,
  type KeyOperation,
  type RegistryOperation,
  type TxnError,
  type TxnOperation,
} from "../../../fsm/index.ts";

/** Why an operation failed, in Consul's wording, which clients match. */
export function failureText(operation: TxnOperation, error: TxnError): string {
  return isOnKey(operation) ? onKey(operation, error) : onRegistry(operation, error);
}

function onKey({ key: bytes, verb, session, index }: KeyOperation, error: TxnError): string {
  const key = JSON.stringify(keyText(bytes));
  const { reason, modifyIndex, session: holder } = error;
  switch (reason) {
    case "stale":
      if (verb === "check-index")
        return `failed index check for key ${key}, current modify index ${modifyIndex} != ${index}`;
      return verb === "delete-cas"
        ? `failed to delete key ${key}, index is stale`
        : `failed to set key ${key}, index is stale`;
    case "no-session":
      return session === "" ? "missing session" : `invalid session "${session}"`;
    case "held":
      return verb === "check-session"
        ? `failed session check for key ${key}, current session "${holder}" != "${session}"`
        : `failed to lock key ${key}, lock is already held`;
    case "delayed":
      return `failed to lock key ${key} due to lock delay`;
    case "not-held":
      return `failed to unlock key ${key}, lock isn't held, or is held by another session`;
    case "absent":
      if (verb === "get") return `key ${key} doesn't exist`;
      return `failed to check ${verb === "check-session" ? "session" : "index"}, key ${key} doesn't exist`;
    case "exists":
      return `key ${key} exists`;
    case "too-many":
      return `too many keys begin with ${key} for one transaction`;
    // Only the registry has these.
    case "no-node":
    case "no-service":
    default:
      return reason;
  }
}

function onRegistry({ verb, node, serviceId, checkId }: RegistryOperation, { reason }: TxnError): string {
  if (reason === "no-node") return "Missing node registration";
  if (reason === "no-service") return "Missing service registration";
  const [kind, id] = serviceId === undefined ? ["check", checkId] : ["service", serviceId];
  const name =
    id === undefined ? `node ${JSON.stringify(node)}` : `${kind} ${JSON.stringify(id)} on node ${JSON.stringify(node)}`;
  if (reason === "absent") return `${name} doesn't exist`;
  return `failed to ${verb === "delete-cas" ? "delete" : "set"} ${name}, index is stale`;
}
