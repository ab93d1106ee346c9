import type { Page } from "playwright-core";

/** The texts of a page that overlap, leave the window, or are cut off without an ellipsis. */
export async function overlapsOf(page: Page): Promise<string[]> {
  return page.evaluate<string[]>(`(() => {
  const faults = [];
  const boxes = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let node = walker.nextNode(); node !== null; node = walker.nextNode()) {
    const text = node.data.trim().slice(0, 40);
    const parent = node.parentElement;
    if (text === "" || !parent.checkVisibility({ visibilityProperty: true }) || parent.closest(".sr-only, textarea, select")) continue;
    const range = document.createRange();
    range.selectNodeContents(node);
    for (const rect of range.getClientRects()) {
      let { left, right, top, bottom } = rect;
      for (let one = parent; one !== document.body; one = one.parentElement) {
        const style = getComputedStyle(one);
        if (style.overflowX === "visible" || style.display === "inline") continue;
        const clip = one.getBoundingClientRect();
        const isMarked = style.textOverflow === "ellipsis" || ["auto", "scroll"].includes(style.overflowX);
        if ((right > clip.right + 1 || left < clip.left - 1) && (!isMarked || one.closest(".brand"))) faults.push("cut off: " + text);
        left = Math.max(left, clip.left);
        right = Math.min(right, clip.right);
        top = Math.max(top, clip.top);
        bottom = Math.min(bottom, clip.bottom);
      }
      if (right <= left || bottom <= top) continue;
      if (left < 0 || right > innerWidth + 1) faults.push("outside of the window: " + text);
      boxes.push({ node, text, left, right, top, bottom });
    }
  }
  boxes.sort((a, b) => a.top - b.top);
  for (const [at, a] of boxes.entries())
    for (let next = at + 1; boxes[next]?.top < a.bottom; next += 1) {
      const b = boxes[next];
      const across = Math.min(a.right, b.right) - Math.max(a.left, b.left);
      const down = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
      // The boxes of close lines touch by a few pixels.
      if (a.node !== b.node && across > 1 && down > 5) faults.push("overlap: " + a.text + " | " + b.text);
    }
  return [...new Set(faults)];
})()`);
}
