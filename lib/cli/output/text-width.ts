/** Created on first use, because that delays the start of the program. */
let segmenter: Intl.Segmenter | undefined;

/** Emoji, and the Unicode blocks of East Asian scripts and full-width forms. They take two columns. */
const WIDE =
  /\p{Emoji_Presentation}|\p{Emoji}\uFE0F|[\u1100-\u115F\u2E80-\u303E\u3041-\uA4CF\uA960-\uA97F\uAC00-\uD7A3\uF900-\uFAFF\uFE30-\uFE6F\uFF01-\uFF60\uFFE0-\uFFE6\u{20000}-\u{3FFFD}]/u;

/** Returns the number of terminal columns that a text without control characters takes. */
export function getTextWidth(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length;
  let width = 0;
  segmenter ??= new Intl.Segmenter();

  for (const { segment } of segmenter.segment(text)) {
    // A combining accent takes no column of its own, but a vowel sign of an Indic script can.
    width += WIDE.test(segment) ? 2 : (segment.match(/[^\p{Mn}\p{Me}]/gu)?.length ?? 0);
  }

  return width;
}

/** Breaks a text at spaces. A word or a quoted key is never split, so that it can be copied. */
export function wrapText(text: string, width: number): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.match(/ *(?:"(?:[^"\\]|\\.)*"|[^ ])+/g) ?? []) {
    if (line !== '' && getTextWidth(line + word) > width) {
      lines.push(line);
      line = word.trimStart();
    } else {
      line += word;
    }
  }

  return [...lines, line];
}
