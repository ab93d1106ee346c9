import { Fragment, type JSX } from "preact";
import { useRef } from "preact/hooks";
import { useRowKeys, useVisibleRange, width } from "./virtual-list.ts";

/** Longer tables render only their visible rows, each one line high. */
const ROWS_DRAWN_MAX = 150;

export interface RowsOptions<T> {
  readonly of: readonly T[];
  readonly nameOf: (item: T) => string;
  /** Renders a row. Rows are reused for other items, so any state in a row must name its item. */
  readonly children: (item: T, position: { readonly row: number; readonly isOneLine: boolean }) => JSX.Element;
}

/** The body of a table with one header row. */
export function VirtualRows<T>({ of: items, nameOf, children: draw }: RowsOptions<T>): JSX.Element {
  const body = useRef<HTMLTableSectionElement>(null);
  const isLong = items.length > ROWS_DRAWN_MAX;
  const { first, end, height } = useVisibleRange(body, items.length, width.value === "narrow" ? 3.75 : 2);
  const from = isLong ? first : 0;
  const shown = isLong ? items.slice(first, end) : items;
  const keys = useRowKeys(body, shown.map(nameOf));
  return (
    <tbody ref={body}>
      {isLong && first > 0 && <Spacer height={first * height} />}
      {shown.map((item, position) => (
        <Fragment key={keys[position]}>{draw(item, { row: from + position + 2, isOneLine: isLong })}</Fragment>
      ))}
      {isLong && end < items.length && <Spacer height={(items.length - end) * height} />}
    </tbody>
  );
}

function Spacer({ height }: { readonly height: number }): JSX.Element {
  return (
    <tr class="spacer" aria-hidden="true">
      <td style={{ height: `${height}px` }} />
    </tr>
  );
}
