/** Matches the error of `strict` for a warning's ID. */
export function refusalOf(id: string): object {
  return { code: 'LOCK_USAGE', message: expect.stringContaining(`strict: { allow: ['${id}'] }`) };
}
