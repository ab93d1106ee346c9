import { signal } from "@preact/signals";
import type { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

const narrow = matchMedia("(max-width: 759px)");
const medium = matchMedia("(max-width: 1279px)");

/** The current breakpoint. Some lists have other rows on narrow screens. */
export const width = signal(widthNow());

function widthNow(): "narrow" | "medium" | "wide" {
  return narrow.matches ? "narrow" : medium.matches ? "medium" : "wide";
}

for (const query of [narrow, medium]) query.addEventListener("change", () => (width.value = widthNow()));

/** Rows that are rendered beyond each edge, so that keyboard navigation finds the next one. */
const OVERSCAN = 12;

export interface VisibleRange {
  readonly first: number;
  /** Exclusive. */
  readonly end: number;
  /** Of one row, in pixels. */
  readonly height: number;
}

/** Which of `count` rows of equal height to render. `list` begins at row 0. */
// oxlint-disable-next-line max-params -- the last one is seldom given
export function useVisibleRange(
  list: RefObject<HTMLElement | null>,
  count: number,
  heightRem: number,
  overscan = OVERSCAN,
): VisibleRange {
  const [{ first, end }, setRange] = useState({ first: 0, end: Math.min(count, 60) });
  const height = heightRem * rem();
  useLayoutEffect(() => {
    const measure = (): void => {
      const top = list.current?.getBoundingClientRect().top ?? 0;
      const seen = Math.ceil(innerHeight / height) + 1;
      const from = Math.max(0, Math.min(count - seen, Math.floor(-top / height)));
      setRange((old) => {
        // Half of the overscan may be used up before the range moves.
        const isEnough =
          old.first <= Math.max(0, from - overscan / 2) && old.end >= Math.min(count, from + seen + overscan / 2);
        if (isEnough && old.end - old.first <= seen + 2 * overscan) return old;
        // The same number of rows everywhere, so that a jump creates no elements.
        const start = Math.max(0, Math.min(count - seen - 2 * overscan, from - overscan));
        return { first: start, end: Math.min(count, start + seen + 2 * overscan) };
      });
    };
    measure();
    addEventListener("scroll", measure, { passive: true });
    addEventListener("resize", measure);
    return () => {
      removeEventListener("scroll", measure);
      removeEventListener("resize", measure);
    };
  }, [count, height]);
  return { first: Math.min(first, count), end: Math.min(end, count), height };
}

let remKnown = 0;
addEventListener("resize", () => (remKnown = 0));

function rem(): number {
  remKnown ||= Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
  return remKnown;
}

/**
 * Preact keys for the rendered rows, by their names. A row keeps its element while it is rendered, and a new row reuses
 * a free one: changing text is much cheaper than creating elements. `list` contains the rows.
 */
export function useRowKeys(list: RefObject<HTMLElement | null>, names: readonly string[]): readonly number[] {
  const known = useRef<ReadonlyMap<string, number>>(new Map());
  const made = useRef(0);
  // No element is reused while the list has the focus: Enter would open another row than the selected one.
  const isFocused = list.current?.contains(document.activeElement) === true;
  const drawn = new Set(names);
  const free = isFocused ? [] : [...known.current].filter(([name]) => !drawn.has(name)).map(([, key]) => key);
  const keys = names.map((name) => known.current.get(name) ?? free.shift() ?? (made.current += 1));
  known.current = new Map(names.map((name, position) => [name, keys[position] ?? 0]));
  return keys;
}

/**
 * Keeps the visible rows in place when rows are added or removed above them. `names` are those of the rows from `first`
 * on (undefined: not loaded), and `height` is that of a row in pixels.
 */
export function useScrollAnchor(
  list: RefObject<HTMLElement | null>,
  names: readonly (string | undefined)[],
  { first, height }: Pick<VisibleRange, "first" | "height">,
): void {
  const top = useRef<{ readonly position: number; readonly name: string | undefined }>({
    position: 0,
    name: undefined,
  });
  useLayoutEffect(() => {
    const { position, name } = top.current;
    const found = name === undefined ? -1 : names.indexOf(name);
    if (found !== -1 && first + found !== position && scrollY > 0) scrollBy(0, (first + found - position) * height);
    const seen = Math.max(first, Math.ceil(-(list.current?.getBoundingClientRect().top ?? 0) / height));
    top.current = { position: seen, name: names[seen - first] };
  });
}
