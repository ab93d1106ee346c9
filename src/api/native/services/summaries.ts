import { overallStatus, type ServiceEntry } from "../../../fsm/index.ts";
import type { ServiceDetails } from "../insight/service-detail.ts";

/** A service with the number of its instances. */
class Summary {
  readonly name: string;
  #instances = 0;
  #passing = 0;
  readonly #tags = new Set<string>();

  constructor(name: string) {
    this.name = name;
  }

  add({ row }: ServiceEntry): void {
    this.#instances += 1;
    if (overallStatus(row) === "passing") this.#passing += 1;
    for (const tag of row.tags) this.#tags.add(tag);
  }

  fields(): object {
    const tags = [...this.#tags].toSorted();
    return { name: this.name, instances: this.#instances, passing: this.#passing, tags };
  }
}

/** Groups instances, which must be sorted by service, into a summary for each service. */
export function* summaries(
  instances: Iterable<ServiceEntry | undefined>,
  details: ServiceDetails | undefined,
): Generator<object | undefined> {
  const show = (summary: Summary): object => ({ ...summary.fields(), ...details?.fieldsOf(summary.name) });
  let service: Summary | undefined;
  for (const entry of instances) {
    const isNext = entry !== undefined && entry.name !== service?.name;
    yield isNext && service !== undefined ? show(service) : undefined;
    if (entry === undefined) continue;
    if (service === undefined || isNext) service = new Summary(entry.name);
    service.add(entry);
    details?.add(entry);
  }
  if (service !== undefined) yield show(service);
}
