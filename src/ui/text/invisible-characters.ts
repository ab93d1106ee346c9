import { options } from "preact";

/** Invisible and bidirectional control characters, and spaces that look like ordinary ones. */
const INVISIBLE = /[\p{Cc}\p{Cf}\u00A0\u2000-\u200A\u2028\u2029\u202F\u205F\u3000]/gu;
/** Shown as they are. */
const ALLOWED = new Set(["\n", "\t", "\r", "\u00AD", "\u200D"]);

/** Replaces each character that could deceive the user with an escape such as `<U+202E>`. */
export function visibleText(text: string): string {
  return text.replaceAll(INVISIBLE, (character) =>
    ALLOWED.has(character) ? character : `<U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}>`,
  );
}

function shown(child: unknown): unknown {
  if (typeof child === "string") return visibleText(child);
  return Array.isArray(child) ? child.map(shown) : child;
}

/** Applies `visibleText` to all text that Preact renders. The values of input fields are not changed. */
export function escapeInvisibleCharacters(): void {
  const before = options.vnode?.bind(options);
  options.vnode = (vnode) => {
    const props: Record<string, unknown> = vnode.props;
    if (typeof vnode.type === "string" && "children" in props) props["children"] = shown(props["children"]);
    before?.(vnode);
  };
}
