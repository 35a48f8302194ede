import { runArgumentParser } from '../support/processes/command-line.js';
import { runNode } from '../support/processes/run-node.js';

const getHelp = (...demo: string[]): string => runArgumentParser([...demo, '--help']).stdout;
const findAll = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, name = '']) => name);

it('`npm start` detects every demo option that npm consumed because `--` was missing', async () => {
  const saleHelp = getHelp();
  const demos = findAll(saleHelp, /npm start -- ([a-z]+) \[options\]/g);
  expect(demos).toContain('jobs');
  const pages = [saleHelp, ...demos.map((demo) => getHelp(demo))];
  const options = new Set(pages.flatMap((page) => findAll(page, /^ {2}(?:-\w, )?--([a-z]+)/gm)));
  // npm handles --help itself, and never runs the script.
  options.delete('help');
  expect([...options]).toEqual(expect.arrayContaining(['buyers', 'ticks', 'lock', 'json']));

  const npmConfig = Object.fromEntries([...options].map((option) => [`npm_config_${option}`, 'true']));
  const { output } = await runNode(['scripts/start.ts', 'jobs'], { env: { ...process.env, ...npmConfig } });
  const [, command = ''] = output.split(': npm start -- jobs');
  expect(command.trim().split(' ').sort()).toEqual([...options].map((option) => `--${option}`).sort());
});
