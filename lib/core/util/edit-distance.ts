/** Counts the insertions, deletions, substitutions and swaps of adjacent characters that turn `a` into `b`. */
export function getEditDistance(a: string, b: string): number {
  const rows: number[][] = [];
  const get = (i: number, j: number): number => (i === 0 || j === 0 ? i + j : (rows[i]?.[j] ?? Infinity));

  for (let i = 1; i <= a.length; i++) {
    const row: number[] = (rows[i] = []);

    for (let j = 1; j <= b.length; j++) {
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const substitution = get(i - 1, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      row[j] = Math.min(get(i - 1, j) + 1, get(i, j - 1) + 1, substitution, isSwap ? get(i - 2, j - 2) + 1 : Infinity);
    }
  }

  return get(a.length, b.length);
}
