import { MAX_KEY_BYTES } from '../contract/key.js';
import { quote } from '../util/record-text.js';
import { warnOnce } from '../warnings/warn.js';

/** `<id>` or `<dto.id>` as in a key template, or `${id}` in a string that lacks its backticks. */
const PLACEHOLDER = /<[\p{ID_Continue}$.]+>|\$\{[\p{ID_Continue}$.]+\}/u;

/** Whether the whole text is one placeholder. */
export function isPlaceholder(text: string): boolean {
  return PLACEHOLDER.exec(text)?.[0] === text;
}

/** Warns about a key that was built in code and has a placeholder. The text may be real data, so this does not throw. */
export function warnAboutUnfilledTemplates(keys: unknown): void {
  for (const key of Array.isArray(keys) ? (keys as unknown[]) : [keys]) {
    const match = typeof key === 'string' && key.length <= MAX_KEY_BYTES && PLACEHOLDER.exec(key);
    if (!match) continue;
    warnOnce(
      'key-unfilled-template',
      `The lock key ${quote(key)} looks like a template, but \`${match[0]}\` is literal text here. All such calls share this key, and do not exclude a method whose @Locked template inserts the value. Build the key with formatKey, as in formatKey\`order:\${id}\`.`,
      key.split(':', 1)[0],
    );
  }
}
