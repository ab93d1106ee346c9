// No imports: the TypeScript client and the web UI use this file.
const UNESCAPED = /\uFFFD(?!00|[89A-F][0-9A-F])/g;

/**
 * The spelling of a key in the URL of a native write, where a real U+FFFD must have its bytes escaped. The runtime also
 * puts that character in place of a raw byte that is not UTF-8, which would turn different keys into one.
 */
export function urlKey(text: string): string {
  return text.replaceAll(UNESCAPED, "\uFFFDEF\uFFFDBF\uFFFDBD");
}
