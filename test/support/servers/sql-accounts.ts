/** The database on every SQL test server, including those in docker-compose.yml. */
export const DATABASE = 'locked';
/** The user with all privileges. */
export const ADMIN = { username: 'locked', password: 'locked' } as const;
/** The least-privileged user. It owns nothing, and has only the privileges that a test grants. */
export const LOCKER = { username: 'locker', password: 'password-of-locker' } as const;

export function sqlUrl(protocol: string, { username, password }: typeof ADMIN | typeof LOCKER, port: number): string {
  return `${protocol}://${username}:${password}@127.0.0.1:${port}/${DATABASE}`;
}
