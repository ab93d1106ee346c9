export type ResourceKind = "kv" | "service" | "session" | "cluster" | "acl";

export interface PageResources {
  /** The page opens for a token that may read a part of one of these. */
  readonly needs: readonly ResourceKind[];
  /** It also shows these. The server omits what the token may not read, so the page must say that. */
  readonly alsoShows?: readonly ResourceKind[];
}

/** Every page, by its path below `/ui/`. */
export const PAGE_RESOURCES = {
  "": { needs: ["cluster", "service"] },
  services: { needs: ["service"] },
  service: { needs: ["service"], alsoShows: ["kv"] },
  kv: { needs: ["kv"] },
  key: { needs: ["kv"] },
  "new-key": { needs: ["kv"] },
  sessions: { needs: ["session"], alsoShows: ["kv"] },
  history: { needs: ["service", "kv"], alsoShows: ["cluster", "acl"] },
  backups: { needs: ["cluster"] },
  machines: { needs: ["cluster"], alsoShows: ["service"] },
  machine: { needs: ["cluster"], alsoShows: ["service"] },
  replace: { needs: ["cluster"] },
  access: { needs: ["acl"] },
} as const satisfies Readonly<Record<string, PageResources>>;

export type PageName = keyof typeof PAGE_RESOURCES;

const BY_NAME: ReadonlyMap<string, PageResources> = new Map(Object.entries(PAGE_RESOURCES));

export function resourcesOf(page: string): PageResources {
  return BY_NAME.get(page) ?? { needs: [] };
}
