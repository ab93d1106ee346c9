import { nameSuffix, type NamedServer } from "../../base/index.ts";
import { isCommand, phrasesOf } from "./phrases.ts";

/** How servers write a generated ID with its name: `node-50adb003 (db-1)`. An address in parentheses has a colon. */
const ID_THEN_NAME = /(?<![\w/=-])(node-[0-9a-f]{8}) \(([\w.-]+)\)/g;
/** A word that may be an ID. It is not part of a path or an assignment. */
const WORD = /(?<![\w/=.-])\w(?:[\w.-]*\w)?(?![\w/=-])/g;
/** An ID such as `1` or `a` cannot be told from a number or a word of the sentence. */
const PLAIN_WORD = /^(?:[\d.]+|[a-z]+)$/i;

export function hasGeneratedId(sentence: string): boolean {
  return /\bnode-[0-9a-f]{8}\b/.test(sentence);
}

/** Puts a server's name before its ID. */
export function withNamesFirst(sentence: string): string {
  return sentence.replaceAll(ID_THEN_NAME, "$2 ($1)");
}

/** The name of the server with this ID. It is the ID if the name is unknown, or does not select that server. */
export function serverName(servers: readonly NamedServer[], id: string): string {
  const name = nameSuffix(servers, id).slice(" (".length, -")".length);
  return name === "" || name === "-" ? id : name;
}

/** Replaces the IDs of servers by their names, except in commands and quotations, and where the name is given already. */
export function withServerNames(sentences: string, servers: readonly NamedServer[]): string {
  const named = (line: string): string => {
    const nameOf = (word: string): string => {
      const name = PLAIN_WORD.test(word) ? word : serverName(servers, word);
      return line.includes(`${word} (${name})`) || line.includes(`${name} (${word})`) ? word : name;
    };
    return phrasesOf(line)
      .map((phrase) => (isCommand(phrase) || phrase.includes('"') ? phrase : phrase.replaceAll(WORD, nameOf)))
      .join(" ");
  };
  return servers.length === 0 ? sentences : sentences.split("\n").map(named).join("\n");
}
