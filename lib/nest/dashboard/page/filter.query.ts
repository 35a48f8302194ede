/* Decides which rows match the text of the filter. */

import { escapeInvisible } from './format.js';

/** The texts of one row, in lower case. */
export interface RowText {
  /** Its keys, both as they are and with their `%XX` escapes decoded. */
  readonly keys: string;
  readonly other: string;
}

/** A text in quotes, as a log line has it, together with the punctuation that follows it there. */
const QUOTED = /(?:"(?:[^"\\]|\\.)+"|'[^']+')[.,:;]?(?!\S)/;
const PROCESS_ID = /pid\s+\d+(?!\S)/;
const TERM = new RegExp(`${QUOTED.source}|${PROCESS_ID.source}|\\S+`, 'gi');
const ONLY_QUOTED = new RegExp(`^\\s*(${QUOTED.source})\\s*$`);
const ONLY_NUMBER = /^(pid\s+)?\d+$/;

/** Returns a test for the rows that contain every term: a word, a quoted text, or `pid` with its number. Ignores case. */
export function parseFilter(filter: string): (row: RowText) => boolean {
  const tests = (filter.match(TERM) ?? []).map(parseTerm);
  return (row) => tests.every((test) => test(row));
}

/** Returns the content of a text that is in quotes, and any other text as it is. */
export function unquote(text: string): string {
  const quoted = ONLY_QUOTED.exec(text)?.[1]?.replace(/[.,:;]$/, '');
  if (quoted === undefined) return text;

  try {
    return JSON.parse(quoted) as string;
  } catch {
    return quoted.slice(1, -1);
  }
}

/** A key template escapes characters such as `:` in its values. Any other `%` stays as it is. */
export function decodeKey(key: string): string {
  return key.replaceAll(/(%[\dA-F]{2})+/g, (escapes) => {
    const bytes = escapes.split('%').slice(1);
    return new TextDecoder().decode(Uint8Array.from(bytes, (hex) => parseInt(hex, 16)));
  });
}

function parseTerm(term: string): (row: RowText) => boolean {
  const text = escapeInvisible(unquote(term)).toLowerCase();
  if (!ONLY_NUMBER.test(text)) return ({ keys, other }) => keys.includes(text) || other.includes(text);

  // A few digits are part of almost every fencing token, so outside keys, a number must match as a whole.
  const whole = new RegExp(`\\b${text.replace(/\s+/, ' ')}\\b`);
  return ({ keys, other }) => keys.includes(text) || whole.test(other);
}
