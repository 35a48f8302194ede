const versions = new Map<string, string>();

/** Records the version of a server or a library that the current benchmark uses, given a text that contains it. */
export function recordVersion(name: string, text: unknown): void {
  const [version] = /\d+(?:\.\d+)+(?:-beta\.\d+)?/.exec(String(text)) ?? [];
  if (!version) throw new Error(`Expected the version of ${name}, but got "${String(text)}".`);
  versions.set(name, version);
}

/** Returns the versions that were recorded since the last call. */
export function takeVersions(): Record<string, string> {
  const taken = Object.fromEntries(versions);
  versions.clear();
  return taken;
}
