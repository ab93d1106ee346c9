import { registryScope, type RegistryChange, type RegistryQueries } from "../../fsm/index.ts";
import { lower } from "./names.ts";

interface Source {
  /** The prefix of the registry's change marks for these names. */
  readonly markPrefix: string;
  readonly all: () => Iterable<string>;
  readonly isThere: (name: string) => boolean;
}

/** Tracks names that contain dots, so that their empty non-terminals are known to exist. */
export class DottedNames {
  readonly #source: Source;
  /** Undefined: not read yet. */
  #names: Set<string> | undefined;

  private constructor(registry: RegistryQueries, source: Source) {
    this.#source = source;
    registry.onChange((change) => this.#onChange(change));
  }

  static ofServices(registry: RegistryQueries): DottedNames {
    return new DottedNames(registry, {
      markPrefix: registryScope.service("").registry,
      all: () => registry.serviceNames(),
      isThere: (name) => registry.serviceNamesLike(name).includes(name),
    });
  }

  static ofNodes(registry: RegistryQueries): DottedNames {
    return new DottedNames(registry, {
      markPrefix: registryScope.node("").registry,
      all: () => registry.nodeNames(),
      isThere: (name) => registry.node(name) !== undefined,
    });
  }

  /** Whether a name ends with a dot and this text, which must be in lower case. */
  hasBelow(end: string, mayRead: (name: string) => boolean): boolean {
    this.#names ??= new Set([...this.#source.all()].filter((name) => name.includes(".")));
    for (const name of this.#names) if (lower(name).endsWith(`.${end}`) && mayRead(name)) return true;
    return false;
  }

  #onChange({ marks, isReset }: RegistryChange): void {
    if (isReset) this.#names = undefined;
    if (this.#names === undefined) return;
    const { markPrefix, isThere } = this.#source;
    for (const mark of marks.keys()) {
      if (!mark.startsWith(markPrefix) || !mark.includes(".")) continue;
      const name = mark.slice(markPrefix.length);
      if (isThere(name)) this.#names.add(name);
      else this.#names.delete(name);
    }
  }
}
