/** A text whose plain order is the natural one: `web-2` before `web-10`. A collator would delay the first view. */
export function naturalKey(text: string): string {
  return text.replaceAll(/0*(\d+)/g, (_, digits: string) => `0${String.fromCodePoint(digits.length)}${digits}`);
}
