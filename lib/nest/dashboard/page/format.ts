// Creating a format is slow, and a page can have thousands of rows.
const TIME_FORMAT = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const DATE_FORMAT = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium' });

/** Returns a duration such as `850 ms`, `12 s`, `4 min 10 s` or `3 h 5 min`. */
export function formatDuration(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  const seconds = Math.floor(ms / 1_000);
  const [minutes, hours] = [Math.floor(seconds / 60), Math.floor(seconds / 3_600)];
  if (minutes === 0) return `${seconds} s`;
  if (hours === 0) return `${minutes} min ${seconds % 60} s`;
  return hours < 24 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

/** Returns the time in the browser's time zone. The date is included unless it is today. */
export function formatTime(time: string | Date): string {
  const date = new Date(time);
  const clock = TIME_FORMAT.format(date);
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? clock : `${DATE_FORMAT.format(date)}, ${clock}`;
}

export function formatCount(count: number, singular: string, plural = `${singular}s`): string {
  return `${count.toLocaleString('en-GB')} ${count === 1 ? singular : plural}`;
}

/** Shows the characters with which one key could look like another, such as bidi controls and zero-width spaces. */
export function escapeInvisible(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu, (character) =>
    character.replaceAll(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}
