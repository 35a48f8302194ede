import { readdir, readFile } from 'node:fs/promises';
import { parseStat } from './process-stat.js';

/**
 * Whether every process of a group has exited, although the group still exists. In a container without an init process,
 * nothing collects orphaned processes, so they stay in their group forever. Returns `false` without Linux's /proc.
 */
export async function hasOnlyZombies(groupId: number): Promise<boolean> {
  const first = await listZombies(groupId);
  if (first.length === 0) return false;
  // A process may have started another one and exited during the first scan.
  return String(await listZombies(groupId)) === String(first);
}

/** Returns the IDs of the group's processes, or none if one of them is still running. */
async function listZombies(groupId: number): Promise<string[]> {
  const zombies: string[] = [];
  const names = await readdir('/proc').catch(() => []);

  // The group's processes are probably the newest ones.
  for (const pid of names.filter((name) => /^\d+$/.test(name)).sort((a, b) => Number(b) - Number(a))) {
    const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch((error: unknown) => error as NodeJS.ErrnoException);

    if (typeof stat !== 'string') {
      // A process that cannot be read may be a running member, unless it has just disappeared.
      if (stat.code === 'ENOENT' || stat.code === 'ESRCH') continue;
      return [];
    }

    const { group, hasExited } = parseStat(stat);
    if (group !== groupId) continue;
    if (!hasExited) return [];
    zombies.push(pid);
  }

  return zombies;
}
