// The rows of the table "Caches and fallbacks" in docs/internals/architecture.md. A new cache needs its row there and here.
import { cached, fault, memoized, served, type Edit } from "./edits.ts";

interface Row {
  /** Where the cache is read, and at least one fault. */
  readonly edits: readonly Edit[];
  /**
   * Reads that reach it. Each token sends them after each step, besides those that are drawn from the routes. `$MARK`
   * is an index of some steps ago. A fallback has its outage in `outages.ts` instead.
   */
  readonly reads?: readonly string[];
  /** The reads whose answers may be old for a moment, even at a server. They are repeated, so the plain path must not refresh their cache. */
  readonly lags?: RegExp;
}

const LISTS = "replica/reads/shared-lists.ts";
const PAGE_RUNS = "api/consul/page-runs.ts";
const LIST_ROWS = "api/consul/registry/list-rows.ts";
const SHARED_READS = "datacenter/shared-reads.ts";
const ACL_CACHE = "agent/client/acl-cache.ts";
const CHANGE_FIELDS = "api/native/insight/change-fields.ts";

export const ROWS: Readonly<Record<string, Row>> = {
  Lists: {
    edits: [
      cached(LISTS, "const cached = «this.#cached.get(request.key)»;"),
      fault(
        LISTS,
        "=> «this.#fsm.hasChangedSince(scope, index)»);",
        '!("prefix" in scope) && this.#fsm.hasChangedSince(scope, index)',
      ),
    ],
    reads: ["GET /kv/?prefix=web/", "GET /kv/?readable&folders", "GET /services/", "GET /v1/session/list"],
    lags: /max_age=/,
  },
  "Rendered pages": {
    edits: [
      cached(PAGE_RUNS, "const run = «RUNS.get(form, page)»;"),
      memoized("fsm/kv/kv-queries.ts", "«newestOfPages».getOrInsertComputed"),
      fault(PAGE_RUNS, "return «run.allowedFor === this.#name» ||", "true"),
    ],
    reads: [
      "GET /v1/kv/?recurse",
      "GET /v1/kv/web/?recurse",
      "GET /v1/health/service/bulk",
      "GET /v1/catalog/service/web",
    ],
  },
  "Encoded pages": {
    edits: [
      cached("api/etcd/encode-keys.ts", "const known = «PAGES.get(form, page)»;"),
      fault("api/etcd/encode-keys.ts", "${«views.isNames === true»}", "false"),
    ],
    reads: ["RANGE web/ 0", "NAMES web/ 0"],
  },
  "Joined rows": {
    edits: [
      cached("fsm/registry/join-cache.ts", "const entry = «this.#entries.get(key)»;"),
      fault("fsm/registry/join-cache.ts", "return «changedAt <= Math.min(entry.version, version)» ?", "true"),
    ],
    reads: ["GET /v1/health/service/web"],
  },
  "Rendered rows": {
    edits: [
      cached(LIST_ROWS, "«this.#nodes.get(node)»"),
      cached(LIST_ROWS, "«this.#checks.get(tagged)»"),
      cached(LIST_ROWS, "«rendered.get(located)»"),
      cached(LIST_ROWS, "«rendered.get(placed)»"),
      memoized("fsm/registry/native-view.ts", "«entries».getOrInsertComputed"),
      memoized("api/native/services/instance-fields.ts", "«SERIALIZED».getOrInsertComputed"),
      fault(LIST_ROWS, "this.#health[«visible === placed» ?", "true"),
    ],
    reads: [
      "GET /v1/catalog/nodes",
      "GET /v1/health/state/any",
      "GET /v1/catalog/service/db",
      "GET /v1/health/service/web",
      "GET /services/web",
    ],
  },
  "Results of queries": {
    edits: [
      cached("app/prepared/select.ts", "«shared?.get(key)?.deref()»"),
      memoized("api/consul/prepared/result-reply.ts", "«ROWS».getOrInsertComputed"),
      fault("app/prepared/select.ts", "JSON.stringify([«version», selection", "''"),
    ],
    reads: ["GET /v1/query/web/execute", "GET /v1/query/db/execute"],
  },
  "Kept state of a paged list": {
    edits: [
      cached("api/native/keys/list-keys.ts", "«context.pagingSnapshots.has(at)»"),
      fault("api/native/keys/key-page.ts", "«retractions.hasErasure(at)»", "false"),
      fault("api/native/keys/list-keys.ts", '«typeof row === "string"»', "true"),
    ],
    reads: ["GET /kv/?prefix=web/&after=web/bulk/090&at=$MARK"],
  },
  "Searches in the history": {
    edits: [
      cached("history/row-pages.ts", "const isUsable = «cached !== undefined» &&"),
      fault("history/retention.ts", "«this.#pages.clear()»;", "undefined"),
      fault("history/row-pages.ts", "if («until === window.until») return true;", "true"),
    ],
    reads: ["GET /kv/?after=web/bulk/090&at=$PAST"],
  },
  "Keys at a revision": {
    edits: [
      cached("api/etcd/past-keys.ts", "if («known !== undefined») return whileKnown"),
      fault("api/etcd/past-keys.ts", "«one.restrictions === restrictions»", "true"),
    ],
    reads: ["RANGE web/ $MARK", "RANGE web/ 0"],
  },
  "Change feed": {
    edits: [
      cached("api/etcd/past-events.ts", "const recent = «fromFeed(context, query)»;"),
      fault(
        "fsm/run-command.ts",
        '«changes.forget({ table: "kv", prefix: command.key, isWhole: !command.isPrefix })»',
        "undefined",
      ),
    ],
    reads: ["WATCH web/ $MARK"],
  },
  "Permissions of tokens": {
    edits: [
      cached("fsm/acl/acl-queries.ts", "| undefined {\n    const known = «this.#identities.get(accessor)»;"),
      cached("fsm/acl/acl-queries.ts", "AclIdentity {\n    const known = «this.#identities.get(accessor)»;"),
      cached("acl/token-rules.ts", "const known = «this.#byAccessor.get(token.accessor)»;"),
      fault("fsm/acl/acl-queries.ts", "«this.#identities.delete(accessor)»;", "undefined"),
      fault("acl/token-rules.ts", '"bindingRule" in change)) «this.#clear()»;', "undefined"),
    ],
    reads: ["GET /kv/db/known", "GET /v1/catalog/nodes"],
  },
  "Permissions of DNS": {
    edits: [
      cached("acl/dns-access.ts", "const known = «this.#known.get(key)»;"),
      fault("acl/dns-access.ts", "«this.version !== this.#knownAt»", "false"),
    ],
    reads: ["DNS db.service A", "DNS n2.node A"],
  },
  "Instances for DNS": {
    edits: [
      cached("api/dns/endpoints.ts", "= «this.#known.get(service)» ?? this.#read(service);"),
      cached("api/dns/nearby.ts", "«this.#inZone.get(endpoints)»"),
      fault("api/dns/endpoints.ts", "«known?.lists.clear()»;", "undefined"),
    ],
    reads: ["DNS web.service SRV", "DNS tag.web.service A", "DNS pub.service A"],
  },
  "DNS responses": {
    edits: [
      cached("api/dns/responder.ts", "«this.#known.find(bytes, aclVersion(), datacenter())»"),
      fault("api/dns/responder.ts", "«this.#known.forget()»", "undefined"),
    ],
    reads: ["DNS n1.node A", "DNS n2.node A"],
  },
  Lookups: {
    edits: [
      cached("api/dns/lookup-cache.ts", "const entry = «this.#entry(key)»;"),
      cached("api/dns/zone.ts", "«this.#prepared.get(result)»"),
      memoized("api/dns/nearby.ts", "«this.#groups».getOrInsertComputed"),
      served("agent/server/dns/dns-lookups.ts", "«this.#encoded».getOrInsertComputed", "new Map()"),
      cached("agent/client/dns-lookups.ts", "«this.#digests.get(last)»"),
      fault("api/dns/lookup-cache.ts", "«entry.version >= version»", "true"),
    ],
    reads: ["DNS web.query SRV", "DNS db.query A", "DNS pub.query A"],
  },
  "Reads of a linked datacenter": {
    edits: [
      cached(SHARED_READS, "if («entry.last !== undefined && entry.usedAt < entry.validUntil») return"),
      // A read that passes over the cache would wait for the entry's next change.
      served(
        "datacenter/links.ts",
        "«this.#open.get(name.toLowerCase())?.reads.read(path)»",
        `import("./catalog-read.ts").then(async ({ download }) => {
          const source = { link: this.#open.get(name.toLowerCase()).link, clock: this.#options.clock };
          return (await download(source, path, () => true)).result;
        })`,
      ),
      memoized("app/datacenters/remote-instances.ts", "«SPELLINGS».getOrInsertComputed"),
      memoized("app/datacenters/remote-instances.ts", "«DECODED».getOrInsertComputed"),
      fault(SHARED_READS, "«present.index === index»", "true"),
    ],
    reads: ["DNS far.service.east SRV", "GET /v1/query/far/execute"],
    lags: /east|far/,
  },
  "Scans for the status": {
    edits: [
      cached("app/insight/shared-scan.ts", "«this.#last !== undefined» &&"),
      cached("app/insight/service-levels.ts", "«this.#last.readings.get(name)»"),
      fault("app/insight/shared-scan.ts", "«this.#clock.now() < this.#last.until»", "true"),
      fault(
        "app/insight/service-levels.ts",
        "«fsm.hasChangedSince(registryScope.serviceHealth(name), this.#last.index)»",
        "false",
      ),
    ],
    reads: ["GET /metrics", "GET /cluster/attention"],
  },
  "Changes around an outage": {
    edits: [
      cached(CHANGE_FIELDS, "«cache.get(id)»"),
      // The leader answers for the plain server too, which must not refresh its cache.
      served(CHANGE_FIELDS, "const { recentChanges: cache } = «insight»;", "{ recentChanges: new Map() }"),
      fault(CHANGE_FIELDS, "«retention?.exclude»", "0"),
      fault(CHANGE_FIELDS, "«replica.fsm.erasures().at(-1)?.index»", "0"),
    ],
    reads: ["GET /cluster/attention"],
  },
  "Views of other servers": {
    edits: [
      cached("app/insight/cached-view.ts", "if («this.#last !== undefined» &&"),
      fault("app/insight/cached-view.ts", "«now - this.#last.at < ageMsMax»", "ageMsMax > 0"),
    ],
  },
  "Signing keys of an auth method": {
    edits: [
      served("app/login/key-cache.ts", "if (ageMs < FRESH_MS) return «last»;"),
      served("app/login/key-cache.ts", ".catch(() => «last»)"),
      served("app/login/method.ts", "isUnchanged(context, known)) return «known»;"),
      fault("app/login/key-cache.ts", "«ageMs < FRESH_MS»", "ageMs < OUTAGE_MS"),
      fault("app/login/key-cache.ts", "«ageMs >= OUTAGE_MS»", "false"),
    ],
  },
  "A client agent's catalog": {
    edits: [
      served("agent/client/routing.ts", "const cached = «await endpoint.handle(context, incoming)»;"),
      fault("agent/client/registry-cache.ts", "rows: «unpacked», isWhole", "unpacked.filter(({ row }) => row)"),
      fault("agent/start-dns.ts", "return «!replica.isOlderThan(config.dns.staleMsMax)»;", "true"),
    ],
    reads: ["GET /v1/catalog/node/n1"],
  },
  "A client agent's permissions": {
    edits: [
      served(ACL_CACHE, "if («this.#known.get(secretHash)?.isCurrent === true») return true;"),
      served(ACL_CACHE, "return («this.#known.has(secretHash) && !isOverdue»)"),
      fault(ACL_CACHE, "known.isCurrent = «false»;", "true"),
    ],
    reads: ["GET /v1/health/service/db"],
  },
  "Last results of lookups": {
    edits: [
      memoized("api/dns/stand-ins.ts", "«this.#confirmed».getOrInsertComputed"),
      fault("api/dns/stand-ins.ts", "«places.has(placeOf(one))»", "true"),
    ],
  },
  "Last names of datacenters": {
    edits: [
      served("agent/client/datacenter-names.ts", "return «names»;"),
      fault("agent/client/datacenter-names.ts", "if («Array.isArray(body)»)", "!names && Array.isArray(body)"),
    ],
  },
  "Stored catalog": {
    edits: [
      served("agent/client/catalog-store.ts", "this.#serve(«catalog»);"),
      fault("agent/client/catalog-store.ts", "if («ageMs > config.machine.catalogAgeMsMax»)", "false"),
    ],
  },
};

export const EDITS: readonly Edit[] = Object.values(ROWS).flatMap(({ edits }) => edits);

/** The files of an agent that look like a cache, by the reason why they need no row. */
export const NO_ROW: Readonly<Record<string, readonly string[]>> = {
  "A row edits its caller": ["api/dns/response-cache.ts", "replica/reads/page-cache.ts"],
  "It is an index of all rows, not a copy of an answer": ["acl/stored-secrets.ts", "api/consul/acl/policy-ids.ts"],
  "It answers no request": ["acl/application.ts", "raft/log/entry-cache.ts", "storage/head-record.ts"],
  "It follows from one object that never changes": [
    "agent/certificates.ts",
    "api/etcd/call.ts",
    "api/etcd/protobuf.ts",
    "api/etcd/watcher.ts",
  ],
  "It is the state of one request, connection or server": [
    "agent/server/client-agents/hub.ts",
    "api/etcd/certificate.ts",
    "api/etcd/per-server.ts",
    "api/http/body.ts",
    "api/http/budget/connection-watch.ts",
    "api/http/budget/response-size.ts",
    "api/http/elysia-router.ts",
    "app/keys/key-queue.ts",
    "app/login/attempt.ts",
    "app/login/explanation.ts",
    "app/scan-turns.ts",
    "base/retained.ts",
  ],
};
