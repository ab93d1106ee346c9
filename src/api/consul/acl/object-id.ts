import { badRequest, serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";

const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;

/**
 * The ID of the policy, role or binding rule that a body creates or updates. `inPath` is undefined for a new one, which has a
 * random ID, unless it is a migration's copy with the `CreateIndex` of another cluster. @throws ConsulError
 */
export function objectId(kind: "Policy" | "Role" | "BindingRule", fields: Fields, inPath: string | undefined): string {
  const given = fields.text("ID");
  if (given === "" || given === inPath) return inPath ?? crypto.randomUUID();
  if (inPath !== undefined || !fields.isSet("CreateIndex"))
    throw badRequest(`${kind} ID in URL and payload do not match`);
  if (!UUID.test(given)) throw serverError(`Invalid ${kind}: ID is not a valid UUID`);
  return given;
}
