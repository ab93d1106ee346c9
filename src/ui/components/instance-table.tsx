import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { mayDo, type Permissions } from "../api/permissions.ts";
import { hasOwnMaintenance, isUsable, type Instance } from "../api/services.ts";
import { to } from "../router.ts";
import type { Span } from "../text/timeline-span.ts";
import { Time, when } from "../text/times.tsx";
import { naturalKey } from "../text/natural-order.ts";
import { Output } from "./check-output.tsx";
import { lazy } from "./lazy.tsx";
import { currentSpan, Timeline, TimelineHeader } from "./timeline.tsx";
import { Maintenance } from "./maintenance.tsx";
import { useDialog } from "./use-dialog.tsx";
import { StatusIcon } from "./status-icon.tsx";
import { ReadOnly } from "./read-only.tsx";
import { StaleResult } from "./stale-result.tsx";
import { VirtualRows } from "./virtual-rows.tsx";
import { width } from "./virtual-list.ts";

const InstanceDetails = lazy(async () => (await import("./instance-details.tsx")).InstanceDetails);

const RANKS = ["critical", "warning", "maintenance", "passing"];

/** The worst status first, and then in the natural order of the IDs. */
export function worstFirst<T extends Instance>(instances: readonly T[]): readonly T[] {
  return instances
    .map((one) => ({ one, key: `${RANKS.indexOf(one.status)}${naturalKey(one.id)}` }))
    .toSorted((a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)))
    .map(({ one }) => one);
}

interface NamedInstance extends Instance {
  readonly service: string;
}

interface InstanceTableOptions {
  readonly title: string;
  readonly instances: readonly NamedInstance[];
  /** Selects the instances that are listed. Missing: all. */
  readonly filter?: (instance: NamedInstance) => boolean;
  /** The machine of all instances. Missing: they are those of one service. */
  readonly machine?: string;
  /** With `machine`: the services that have no usable instance on another node. */
  readonly lastOf?: readonly string[];
  /** Undefined while loading. */
  readonly permissions: Permissions | undefined;
  readonly reload: () => void;
}

/** The instances of a service or a machine, with the output of their failing checks. */
export function InstanceTable(options: InstanceTableOptions): JSX.Element {
  const { title, instances, filter, machine, lastOf, permissions, reload } = options;
  const shown = filter === undefined ? instances : instances.filter(filter);
  const [opened, setOpened] = useState("");
  const usable = Map.groupBy(instances.filter(isUsable), ({ service }) => service);
  const isMaintainable = mayDo(permissions, "register");
  const hasMachineColumn =
    machine === undefined && instances.some((one) => !["", one.address].includes(one.machine ?? ""));
  const span = currentSpan(instances);
  const columns = { wide: hasMachineColumn ? 7 : 6, medium: 5, narrow: 2 }[width.value];
  return (
    <section>
      <header>
        <h2>
          {title}
          {shown.length < instances.length && `: ${shown.length} of ${instances.length}`}
        </h2>
        {permissions !== undefined && !isMaintainable && (
          <ReadOnly of={{ resource: "service", name: instances[0]?.service ?? "" }} />
        )}
      </header>
      <table aria-rowcount={shown.length + 1}>
        <Head hasMachineColumn={hasMachineColumn} span={span} />
        {[0, DETAILED_MAX].map((from) => (
          <VirtualRows key={from} of={from === 0 ? shown.slice(0, DETAILED_MAX) : shown.slice(from)} nameOf={nameOf}>
            {(instance, { row, isOneLine }) => (
              <InstanceRows
                {...{ instance, reload, isMaintainable, isOneLine, hasMachineColumn, columns, span }}
                isOnMachine={machine !== undefined}
                isLast={
                  isUsable(instance) &&
                  usable.get(instance.service)?.length === 1 &&
                  (lastOf?.includes(instance.service) ?? true)
                }
                row={from + row}
                isOpen={opened === nameOf(instance)}
                onToggle={() => setOpened(opened === nameOf(instance) ? "" : nameOf(instance))}
              />
            )}
          </VirtualRows>
        ))}
      </table>
    </section>
  );
}

function Head({ hasMachineColumn, span }: Pick<InstanceRowsOptions, "hasMachineColumn" | "span">): JSX.Element {
  return (
    <thead>
      <tr>
        <th class="instance-id">Instance</th>
        <th class="w-10 medium">Address</th>
        {hasMachineColumn && <th class="w-6 wide">Machine</th>}
        <TimelineHeader class="wide" span={span} />
        <th class="w-7 medium">Status</th>
        <th class="w-5 right medium">Since</th>
        <th class="w-7">
          <span class="sr-only">Actions</span>
        </th>
      </tr>
    </thead>
  );
}

/** This many of the worst instances show their check output. The rest of the table is virtualised. */
const DETAILED_MAX = 100;

function nameOf({ service, id }: NamedInstance): string {
  return `${service}\0${id}`;
}

interface InstanceRowsOptions {
  readonly row: number;
  readonly isOneLine: boolean;
  readonly instance: NamedInstance;
  /** The table lists the instances of a machine, of several services. */
  readonly isOnMachine: boolean;
  readonly hasMachineColumn: boolean;
  readonly span: Span | undefined;
  /** The number of visible columns: a larger `colSpan` would add empty ones. */
  readonly columns: number;
  /** It is the only usable instance of its service. */
  readonly isLast: boolean;
  readonly isMaintainable: boolean;
  /** It shows its metadata and checks. */
  readonly isOpen: boolean;
  readonly onToggle: () => void;
  readonly reload: () => void;
}

function InstanceRows(options: InstanceRowsOptions): JSX.Element {
  const { instance, row, isLast, isOneLine, isMaintainable, isOnMachine, hasMachineColumn, columns, reload } = options;
  const dialog = useDialog(nameOf(instance));
  const { service, id, address, port, machine = "", status, day } = instance;
  const since = instance.since === null ? undefined : Date.parse(instance.since);
  const isInMaintenance = status === "maintenance";
  const endpoint = port === 0 ? address : `${address}:${port}`;
  const confirmation = (onClose: () => void): JSX.Element => (
    <Maintenance {...{ service, isInMaintenance, isLast, reload, onClose }} instances={[instance]} />
  );
  return (
    <>
      <tr class={isOneLine ? "one-line" : ""} aria-rowindex={row}>
        <th class="with-icon">
          <StatusIcon of={status === "warning" ? "notice" : status} />
          {isOnMachine ? <ServiceLink instance={instance} /> : <Opener {...options} />}
          {instance.tags.length > 0 && <Tags text={instance.tags.join(", ")} />}
          <span class="narrow-detail">
            {!isOneLine && `${status}${since === undefined ? "" : ` since ${when(since)}`} `}
            <span class="code block">{endpoint}</span>
          </span>
        </th>
        <td class="code medium">{endpoint}</td>
        {hasMachineColumn && <td class="wide">{<a href={to("machine", { name: machine })}>{machine}</a>}</td>}
        <Timeline
          span={options.span}
          intervals={day}
          summary={since === undefined ? status : `${status} since ${when(since)}`}
          class="wide"
        />
        <td class="medium">{status}</td>
        <td class="right medium">
          <Time of={since} />
        </td>
        <td class="right">
          {isMaintainable && isInMaintenance === hasOwnMaintenance(instance) && (
            <button
              type="button"
              class="text-button"
              hidden={dialog.isOpen}
              aria-label={`${isInMaintenance ? "End maintenance" : "Maintenance"} of ${id}`}
              onClick={() => dialog.open(confirmation)}
            >
              {isInMaintenance ? "End…" : "Maintenance…"}
            </button>
          )}
        </td>
      </tr>
      {dialog.isOpen && (
        <tr class="attached">
          <td colSpan={columns}>{dialog.element}</td>
        </tr>
      )}
      <CheckRows {...options} />
    </>
  );
}

function Opener({ instance, isOpen, onToggle }: InstanceRowsOptions): JSX.Element {
  return (
    <button type="button" class="opener" data-row aria-expanded={isOpen} onClick={onToggle}>
      {instance.id}
    </button>
  );
}

/** Below an instance: the output of its failing checks, or all details once it is opened. */
function CheckRows({ instance, isOpen, isOneLine, columns }: InstanceRowsOptions): JSX.Element {
  if (isOpen) {
    return (
      <tr class="attached">
        <td colSpan={columns}>
          <InstanceDetails of={instance} />
        </td>
      </tr>
    );
  }
  const failing = isOneLine
    ? []
    : instance.checks.filter(({ status, output }) => status !== "passing" && output !== "");
  return (
    <>
      {failing.map((check) => (
        <tr key={check.id} class="attached">
          <td colSpan={columns}>
            {!check.name.endsWith("serfHealth") && <StaleResult since={instance.node_unreachable_since} />}
            <Output check={check} />
          </td>
        </tr>
      ))}
    </>
  );
}

function Tags({ text }: { readonly text: string }): JSX.Element {
  return <span class="instance-tags" title={`Tags: ${text}`}>{` ${text}`}</span>;
}

function ServiceLink({ instance: { service, id } }: { readonly instance: NamedInstance }): JSX.Element {
  return (
    <a href={to("service", { name: service })} data-row>
      {id}
    </a>
  );
}
