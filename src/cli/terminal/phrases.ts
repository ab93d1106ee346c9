import { wholePhrases } from "./layout.ts";

/** A word, with any quoted text in it. An apostrophe within a word opens no quotation. */
const WORD = /(?:"(?:[^"\\]|\\.)*"|`[^`]*`|\\.|(?<![\p{L}\p{N}])'[^']*'|[^ ])+/gu;
/** The programs that messages tell the user to run. */
const PROGRAM =
  /^\(?(?:konsul(?:-[a-z-]+)?|consul|etcdctl|systemctl|journalctl|kubectl|helm|curl|openssl|sudo|echo|printf|chgrp|chmod|chown)$/;
/** All that follows such a label is a command. */
const LABEL = /^(?:Command|Undo):$/;
const FLAG = /^--?[a-z]/i;
const OPERATOR = /^(?:\||&&|\|\||[<>]|→)$/;
/** A percent sign, or the ID after a server's name. */
const SUFFIX = /^(?:%|\(node-)/;
const CLAUSE_END = /[.,;:)]$/;
/** The words with which a sentence goes on after a command. */
const PROSE = new Set(
  `and or with in on for to of at as if that which here there before after first again instead needs shows names says lists
  creates writes prints reads takes manages abandons recommends upgrades wrote may gets is has does`.split(/\s+/),
);
const TIME = /\d{4}-\d\d-\d\d \d\d:\d\d(?::[\d.]+)?(?: UTC)?/g;

/**
 * Splits a line at the spaces where it may be wrapped, so joining the phrases with a space restores it. A phrase is a
 * word, or a whole command, quotation, time or `keepWhole` text. Commands are recognised by their form, because servers
 * of every release put them into sentences unmarked. In doubt, a phrase is too long rather than too short.
 */
export function phrasesOf(line: string): readonly string[] {
  const matches = [...line.matchAll(WORD)];
  const words = matches.map(([word]) => Bun.stripANSI(word));
  const spans = wholeSpans(line);
  const phrases: string[] = [];
  let start = 0;
  let commandEnd = 0;
  for (const [at, { index }] of matches.entries()) {
    const isJoined =
      at === 0 ||
      at < commandEnd ||
      belongTogether(words[at - 1] ?? "", words[at] ?? "") ||
      spans.some(({ from, to }) => from < index && index <= to);
    commandEnd = Math.max(commandEnd, endOfCommand(words, at));
    if (isJoined) continue;
    phrases.push(line.slice(start, index - 1));
    start = index;
  }
  return [...phrases, line.slice(start)];
}

export function isCommand(phrase: string): boolean {
  return phrase.split(" ").some((word) => PROGRAM.test(word) || LABEL.test(word) || FLAG.test(word));
}

function wholeSpans(line: string): readonly { readonly from: number; readonly to: number }[] {
  const spans = [...line.matchAll(TIME)].map(({ 0: time, index }) => ({ from: index, to: index + time.length - 1 }));
  for (const phrase of wholePhrases())
    for (let from = line.indexOf(phrase); from !== -1; from = line.indexOf(phrase, from + 1))
      spans.push({ from, to: from + phrase.length - 1 });
  return spans;
}

/** Flags and operators stay with their neighbours, which also keeps the command of an unknown program whole. */
function belongTogether(left: string, right: string): boolean {
  if (OPERATOR.test(left) || OPERATOR.test(right) || left === "." || SUFFIX.test(right)) return true;
  if (CLAUSE_END.test(left) || PROSE.has(left) || PROSE.has(right)) return false;
  return FLAG.test(left) || FLAG.test(right);
}

/** The position after the last word of the command that begins at `start`; 0: none begins there. */
function endOfCommand(words: readonly string[], start: number): number {
  if (LABEL.test(words[start] ?? "")) return words.length;
  if (!PROGRAM.test(words[start] ?? "")) return 0;
  for (let at = start + 1; at < words.length; at += 1) {
    const [before = "", word = "", next = ""] = words.slice(at - 1, at + 2);
    if (word === "--") return words.length;
    // An argument may look like prose, or end like a clause. A flag after it shows that the command goes on.
    if (FLAG.test(next)) continue;
    if (PROSE.has(word) && !FLAG.test(before) && next !== "") return at;
    if (CLAUSE_END.test(word)) return at + 1;
  }
  return words.length;
}
