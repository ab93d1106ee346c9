import { options } from "preact";

/** Characters that nobody sees, or that turn the order of others around, and spaces that look like usual ones. */
const ODD = /[\p{Cc}\p{Cf}\u00A0\u2000-\u200A\u2028\u2029\u202F\u205F\u3000]/gu;
/** Line ends and tabs are shown as they are. */
const USUAL = new Set(["\n", "\t", "\r", "\u00AD", "\u200D"]);

/** The text with a mark such as `<U+202E>` in place of each character that could deceive the reader. */
export function visibleText(text: string): string {
  return text.replaceAll(ODD, (character) =>
    USUAL.has(character) ? character : `<U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}>`,
  );
}

function shown(child: unknown): unknown {
  if (typeof child === "string") return visibleText(child);
  return Array.isArray(child) ? child.map(shown) : child;
}

/** From now on, all text that the page draws is free of them. What is typed into fields stays as it is. */
export function escapeInvisibleCharacters(): void {
  const before = options.vnode?.bind(options);
  options.vnode = (vnode) => {
    const props: Record<string, unknown> = vnode.props;
    if (typeof vnode.type === "string" && "children" in props) props["children"] = shown(props["children"]);
    before?.(vnode);
  };
}
