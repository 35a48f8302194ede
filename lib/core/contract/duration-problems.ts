/** White space and format characters. They often come from text that was copied from a web page. */
const INVISIBLE = /[\s\p{Cf}]/gu;
/** The same, except for a space between the number and the unit. */
const MISPLACED_INVISIBLE = /[^\S ]|\p{Cf}/u;
const CHARACTER_NAMES = new Map([
  ['\t', 'a tab'],
  ['\r', 'a carriage return'],
  ['\n', 'a line break'],
]);

/**
 * Explains a common mistake in a string that is not a duration. The result completes a sentence that starts with
 * "Option `name`". It suggests only the corrections for which `isAccepted` is true.
 */
export function describeInvalidDuration(text: string, isAccepted: (text: string) => boolean): string | undefined {
  const visible = text.replace(INVISIBLE, ' ').trim();
  const hasUnit = /[a-z]/i.test(visible);
  const corrections = (hasUnit ? [visible] : [`${visible}ms`, `${visible}s`]).filter(isAccepted);
  const advice =
    corrections.length > 0
      ? `Write '${corrections.join("' or '")}'.`
      : `Write a number ${text.includes(',') ? 'without a comma ' : ''}and a unit, such as '1.5s'.`;
  if (visible === '') return `is empty. ${advice}`;
  const misplaced = MISPLACED_INVISIBLE.exec(text.trim());
  const ending = `got ${JSON.stringify(text)}. ${advice}`;
  if (misplaced) return `has ${describeCharacter(misplaced)}, ${ending}`;
  if (!hasUnit) return `needs a unit, ${ending}`;
  return text.includes(',') ? `is not a valid duration, ${ending}` : undefined;
}

function describeCharacter({ 0: character, index, input }: RegExpExecArray): string {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  const name = CHARACTER_NAMES.get(character) ?? `the invisible character U+${code}`;
  if (index === 0) return `${name} at its start`;
  return index + character.length === input.length ? `${name} at its end` : name;
}
