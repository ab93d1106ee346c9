import { exportSPKI, generateKeyPair, SignJWT } from "jose";
import { send } from "../../test/company/load.ts";

const ROLES = {
  deployers: { description: "Pipelines of the main branch", policies: ["deploy"] },
  web: {
    policies: ["read-all"],
    service_identities: [{ name: "web" }],
    templated_policies: [{ template: "konsul/key-prefix", name: "apps/web/" }],
  },
};

const RULES = [
  { selector: 'value.ref == "main"', bind_type: "role", bind_name: "deployers", description: "Only main deploys" },
  { selector: 'value.ref == "nightly"', bind_type: "policy", bind_name: "read-all" },
  { bind_type: "templated-policy", bind_name: "konsul/key-prefix", bind_variable: "apps/${value.app}/" },
];

/** Adds roles, an auth method and logins to the policies of `fillAccess`. Returns the secret of a login. */
export async function fillLogins(url: string, token: string): Promise<string> {
  const { publicKey, privateKey } = await generateKeyPair("RS256");
  const config = {
    jwt_validation_pub_keys: [await exportSPKI(publicKey)],
    bound_audiences: ["konsul"],
    claim_mappings: { app: "app", ref: "ref" },
  };
  for (const [name, role] of Object.entries(ROLES)) await send({ url, token }, `PUT /acl/roles/${name}`, role);
  const method = { type: "jwt", description: "Build pipelines", max_token_ttl: "1h", config };
  await send({ url, token }, "PUT /acl/auth-methods/ci", method);
  for (const rule of RULES) await send({ url, token }, "POST /acl/binding-rules", { auth_method: "ci", ...rule });
  let login: Record<string, unknown> = {};
  for (const app of ["basket", "checkout", "gateway", "web"]) {
    const claims = new SignJWT({ sub: `project:shop/${app}:main`, aud: "konsul", app, ref: "main" });
    const jwt = await claims
      .setProtectedHeader({ alg: "RS256" })
      .setIssuedAt()
      .setExpirationTime("5m")
      .sign(privateKey);
    login = await send({ url }, "POST /acl/login", { auth_method: "ci", bearer_token: jwt });
  }
  return String(login["secret"]);
}
