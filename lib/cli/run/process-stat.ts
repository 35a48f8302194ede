/** Positions in /proc/<pid>/stat, counted from the field after the program's name. */
const FIELDS = { state: 0, group: 2, session: 3, threads: 17 };

/** Parses the content of Linux's /proc/<pid>/stat. */
export function parseStat(text: string): { group: number; session: number; hasExited: boolean } {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return {
    group: Number(fields[FIELDS.group]),
    session: Number(fields[FIELDS.session]),
    // A process also has the state Z if only its main thread has exited.
    hasExited: fields[FIELDS.state] === 'Z' && Number(fields[FIELDS.threads]) <= 1,
  };
}
