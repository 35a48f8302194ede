import { isObject } from './is-object.js';
import { ignoreErrors } from './ignore-errors.js';

/** Serialises a value as JSON that contains only printable ASCII, as a mark requires. */
export function toAsciiJson(value: object): string {
  return JSON.stringify(value).replaceAll(/[^ -~]/g, escapeCodeUnit);
}

/** Returns `undefined` unless the text is a JSON object with the format version 1. */
export function parseVersionedJson(text: string): Readonly<Record<string, unknown>> | undefined {
  const value = ignoreErrors((): unknown => JSON.parse(text));
  return isObject(value) && value['v'] === 1 ? value : undefined;
}

/** Escapes the characters that could hide or forge text in a log or a terminal, such as line breaks and bidi controls. */
export function escapeInvisible(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu, (character) =>
    character.replaceAll(/./gs, escapeCodeUnit),
  );
}

/** Quotes a user's text for a log line. */
export function quote(text: string): string {
  return escapeInvisible(JSON.stringify(text));
}

function escapeCodeUnit(unit: string): string {
  return `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
