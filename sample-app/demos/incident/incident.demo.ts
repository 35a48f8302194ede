import { Option } from 'commander';
import { checkLock, createCommand, describeExitCodes, jsonOption, lockOption } from '../harness/command-line.js';
import type { Demo } from '../harness/demo.js';
import { toIncidentResult } from './report.js';

interface Options {
  readonly lock?: string;
  readonly json?: true;
  readonly dashboard?: true;
}

export function createIncidentDemo(argv: readonly string[]): Demo {
  const program = createCommand(
    'npm start -- incident',
    'One of three instances holds a lock in a call that never returns. An operator finds the holder and revokes its lock.',
  )
    .addOption(lockOption())
    .addOption(
      new Option(
        '--dashboard',
        'afterwards, repeat the incident and serve the dashboard on 127.0.0.1 until Ctrl+C',
      ).conflicts('json'),
    )
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `\n${describeExitCodes('the logs named the holder, and requests succeeded after the revoke')}`,
    )
    .parse(argv);
  const { lock, json = false, dashboard = false } = program.opts<Options>();
  checkLock(program, lock);
  return {
    lock,
    async run() {
      // Imported late, because ConfigModule reads the environment at import time.
      const { playIncident, withScene } = await import('./incident.js');
      return await withScene(async (scene) => {
        const result = toIncidentResult(await playIncident(scene), json);
        if (!dashboard || !result.passed) return result;
        console.log(result.text);
        return await (await import('./dashboard.js')).serveDashboard(scene);
      });
    },
  };
}
