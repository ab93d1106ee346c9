import type { JSX } from "preact";
import { RequestError } from "../api/request.ts";
import { Placeholder } from "./empty-state.tsx";
import { lazy } from "./lazy.tsx";

const CachedServices = lazy(async () => (await import("./cached-services.tsx")).CachedServices);

/** Like `Placeholder`. A client agent without servers has no details, but still has its cache. */
export function MissingServices({
  error,
  name,
}: {
  readonly error: Error | undefined;
  readonly name?: string;
}): JSX.Element {
  const hasNoServer = error instanceof RequestError && error.code === "no_leader";
  return hasNoServer ? <CachedServices name={name} /> : <Placeholder error={error} />;
}
