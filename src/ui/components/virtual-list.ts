import { signal } from "@preact/signals";
import type { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

const narrow = matchMedia("(max-width: 759px)");
const medium = matchMedia("(max-width: 1279px)");

/** How wide the window is: a phone, a small screen, or more. Some lists have other rows there. */
export const width = signal(widthNow());

function widthNow(): "narrow" | "medium" | "wide" {
  return narrow.matches ? "narrow" : medium.matches ? "medium" : "wide";
}

for (const query of [narrow, medium]) query.addEventListener("change", () => (width.value = widthNow()));

/** Rows beyond each edge that are drawn as well, so that the keyboard finds the next one. */
const BEYOND = 12;

export interface Visible {
  readonly first: number;
  /** Behind the last one. */
  readonly end: number;
  /** Of one row, in pixels. */
  readonly height: number;
}

/** Which of `count` rows of one height are drawn. `list` begins where row 0 does. */
// oxlint-disable-next-line max-params -- the last one is seldom given
export function useVisibleRange(
  list: RefObject<HTMLElement | null>,
  count: number,
  heightRem: number,
  beyond = BEYOND,
): Visible {
  const [{ first, end }, setRange] = useState({ first: 0, end: Math.min(count, 60) });
  const height = heightRem * rem();
  useLayoutEffect(() => {
    const measure = (): void => {
      const top = list.current?.getBoundingClientRect().top ?? 0;
      const seen = Math.ceil(innerHeight / height) + 1;
      const from = Math.max(0, Math.min(count - seen, Math.floor(-top / height)));
      setRange((old) => {
        // Half of the rows beyond an edge may be used up before any are drawn anew.
        const isEnough =
          old.first <= Math.max(0, from - beyond / 2) && old.end >= Math.min(count, from + seen + beyond / 2);
        if (isEnough && old.end - old.first <= seen + 2 * beyond) return old;
        // As many everywhere, so that a jump needs no new rows.
        const start = Math.max(0, Math.min(count - seen - 2 * beyond, from - beyond));
        return { first: start, end: Math.min(count, start + seen + 2 * beyond) };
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
 * The keys of the drawn rows, by their names. A row keeps its element while it is drawn, and a new one takes over an
 * element that is free: to change a text takes a fraction of the time that a new element takes. `list` holds the rows.
 */
export function useRowKeys(list: RefObject<HTMLElement | null>, names: readonly string[]): readonly number[] {
  const known = useRef<ReadonlyMap<string, number>>(new Map());
  const made = useRef(0);
  // With the focus in it an element is not used again: Enter would open another row than the one that was chosen.
  const isFocused = list.current?.contains(document.activeElement) === true;
  const drawn = new Set(names);
  const free = isFocused ? [] : [...known.current].filter(([name]) => !drawn.has(name)).map(([, key]) => key);
  const keys = names.map((name) => known.current.get(name) ?? free.shift() ?? (made.current += 1));
  known.current = new Map(names.map((name, place) => [name, keys[place] ?? 0]));
  return keys;
}

/**
 * Rows that come or go above the window move none that the reader sees. `names` are those of the rows from `first` on;
 * undefined: not read yet. `list` holds them, all of one height in pixels.
 */
export function useScrollAnchor(
  list: RefObject<HTMLElement | null>,
  names: readonly (string | undefined)[],
  { first, height }: Pick<Visible, "first" | "height">,
): void {
  const top = useRef<{ readonly place: number; readonly name: string | undefined }>({ place: 0, name: undefined });
  useLayoutEffect(() => {
    const { place, name } = top.current;
    const found = name === undefined ? -1 : names.indexOf(name);
    if (found !== -1 && first + found !== place && scrollY > 0) scrollBy(0, (first + found - place) * height);
    const seen = Math.max(first, Math.ceil(-(list.current?.getBoundingClientRect().top ?? 0) / height));
    top.current = { place: seen, name: names[seen - first] };
  });
}
