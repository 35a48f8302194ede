// Tells the user how to get the `unavailable` requirements of a plan.
import { getUrlVariable } from './configured-servers.ts';
import type { InspectedRequirement } from './provide.ts';

export const listNames = (requirements: readonly InspectedRequirement[]) =>
  requirements.map(({ name }) => name).join(', ');

/** Returns the lines of the advice. */
export function adviseOn(unavailable: readonly InspectedRequirement[]): string[] {
  const packages = [...new Set(unavailable.flatMap(({ missingPackages }) => missingPackages))];
  const fromCondaForge = unavailable.filter(({ needsMicromamba }) => needsMicromamba);
  const replaceable = unavailable.filter(({ isReplaceable }) => isReplaceable);
  const lines: string[] = [];
  if (packages.length > 0) {
    lines.push(
      `  sudo apt-get install ${packages.join(' ')}`,
      '  On another system, use its package manager, and add the programs to the PATH.',
    );
  }
  if (fromCondaForge.length > 0) {
    lines.push(`  Add micromamba to the PATH, and the tests will install ${listNames(fromCondaForge)}.`);
  }
  if (replaceable.length > 0) {
    const variables = replaceable.map(({ name }) => getUrlVariable(name)).join(' and ');
    lines.push(`  For ${listNames(replaceable)}, you can instead start Docker, or set ${variables}.`);
  }
  return lines;
}
