import { nodeInput, registration, type RegistryRegister } from "../../../fsm/index.ts";
import { badRequest, ConsulError } from "../consul-error.ts";
import { Fields } from "../fields.ts";
import { readAgentCheck } from "./read-check.ts";
import { readServices } from "./read-service.ts";

/** The commands that register an agent service or check definition on this node, or the reason why it is invalid. */
export function readDefinition(
  kind: "service" | "check",
  definition: object,
  node: string,
): readonly RegistryRegister[] | string {
  const place = nodeInput(node, { kind: "derived" });
  try {
    const fields = Fields.of(definition);
    if (fields === undefined) return "must be an object";
    if (kind === "service") return readServices(fields).map((read) => registration(place, read));
    const name = fields.newName("Name");
    if (name === "") throw badRequest("Missing check name");
    const id = fields.newName("ID") || fields.newName("CheckID") || name;
    return [
      registration(place, { checks: [readAgentCheck(fields, { id, name, serviceId: fields.text("ServiceID") })] }),
    ];
  } catch (cause) {
    if (cause instanceof ConsulError) return cause.message.replace("Request decode failed: ", "");
    throw cause;
  }
}

/** Why this service or check definition is invalid on any agent; undefined: it depends on the agent's configuration. */
export function registrationProblem(kind: "service" | "check", definition: object): string | undefined {
  const read = readDefinition(kind, definition, "");
  return typeof read === "string" ? read : undefined;
}
