import type { Context } from "../../../app/index.ts";
import { EMPTY_BYTES, keyText } from "../../../base/index.ts";
import { beginningsIn, isAllowed, registryScope, SERVERS, type AclNeed } from "../../../fsm/index.ts";
import { readPolicy } from "../bodies/acl-body.ts";
import { jsonBody, POLICY_BODY } from "../bodies/request-schemas.ts";
import { visibleKeys } from "../keys/visible-keys.ts";
import { ACL_ADMIN } from "../permissions.ts";
import { ReadableNames } from "../readable.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { POLICY_PREVIEW } from "../schemas/acl.ts";

const PREFIXES_MAX = 20;
const SLASH = 0x2f;

export function policyPreviewRoute(router: Router): void {
  router.post("/acl/preview", preview, {
    needs: ACL_ADMIN,
    effect: "read",
    summary: "Previews what a token with only these rules could read. Changes nothing",
    body: jsonBody(POLICY_BODY),
    responses: { 200: POLICY_PREVIEW },
  });
}

async function preview({ replica }: Context, { request, respond }: Call): Promise<Response> {
  const body = await readPolicy(request);
  const rules = body.rules ?? body.consul?.rules ?? [];
  const may = (need: AclNeed): boolean => isAllowed(rules, need);
  const readable = (resource: "kv" | "service"): ReadableNames =>
    new ReadableNames({ beginnings: [...beginningsIn(rules, resource)], may }, resource);
  const { text, stateIndex } = await replica.lists.get({
    key: `preview ${JSON.stringify(rules)}`,
    scopes: [{ prefix: EMPTY_BYTES }, registryScope.everything],
    *write() {
      yield JSON.stringify({
        keys: yield* readableKeys(replica, readable("kv")),
        services: readableServices(replica, readable("service")),
      });
      return {};
    },
  });
  return respond.bytes(text.body(), {
    type: "application/json",
    headers: { "X-Konsul-Index": String(stateIndex) },
  });
}

type State = Pick<Context["replica"], "fsm">;

function* readableKeys({ fsm }: State, names: ReadableNames): Generator<undefined, object> {
  const snapshot = fsm.kv.moment();
  const visible = yield* visibleKeys(snapshot, names);
  const folders: { readonly prefix: string; readonly keys: number }[] = [];
  for (const prefix of names.beginnings) {
    const [first, end] = visible.placesUnder(prefix);
    for (let position = first; position < end && folders.length < PREFIXES_MAX;) {
      yield undefined;
      const key = visible.keyAt(position) ?? prefix;
      const child = key.subarray(0, key.indexOf(SLASH, prefix.length) + 1 || key.length);
      const childEnd = Math.max(position + 1, visible.placesUnder(child)[1]);
      folders.push({ prefix: keyText(child), keys: childEnd - position });
      position = childEnd;
    }
  }
  return { open: visible.placesUnder(EMPTY_BYTES)[1], total: snapshot.placesUnder(EMPTY_BYTES)[1], folders };
}

function readableServices({ fsm }: State, names: ReadableNames): object {
  const all = fsm.registry.serviceNames().filter((name) => name !== SERVERS);
  return { open: all.filter((name) => names.allows(name)).length, total: all.length };
}
