// `npm run audit`: checks the production dependencies for known vulnerabilities. Exits with 2 if the registry has no audit service.
import { execa } from 'execa';
import { main, ScriptError } from './support/script.ts';

interface AuditReport {
  /** The number of vulnerabilities of each severity, and their `total`. */
  readonly metadata?: { readonly vulnerabilities: Record<string, number> };
}

await main(async () => {
  const args = ['audit', '--omit=dev', '--json', ...process.argv.slice(2)];
  const { stdout } = await execa('npm', args, { reject: false, stderr: 'inherit' });
  const { metadata } = stdout.startsWith('{') ? (JSON.parse(stdout) as AuditReport) : {};
  if (!metadata) throw new ScriptError('The registry returned no audit report. Try another one with --registry.', 2);
  const { total, ...bySeverity } = metadata.vulnerabilities;
  console.log(total === 0 ? 'No known vulnerability.' : `Known vulnerabilities: ${JSON.stringify(bySeverity)}`);
  return total === 0 ? 0 : 1;
});
