import { answerTo } from '../support/processes/command-line.js';
import { runNode } from '../support/processes/run-node.js';

const help = (...show: string[]): string => answerTo([...show, '--help']).stdout;
const found = (text: string, what: RegExp): string[] => [...text.matchAll(what)].map(([, name = '']) => name);

it('`npm start` knows the options of all demonstrations when npm has kept them for itself', async () => {
  const sale = help();
  const shows = found(sale, /npm start -- ([a-z]+) \[options\]/g);
  expect(shows).toContain('jobs');
  const pages = [sale, ...shows.map((show) => help(show))];
  const options = new Set(pages.flatMap((page) => found(page, /^ {2}(?:-\w, )?--([a-z]+)/gm)));
  // Of npm, too: it shows its own help then.
  options.delete('help');
  expect([...options]).toEqual(expect.arrayContaining(['buyers', 'ticks', 'lock', 'json']));

  const kept = Object.fromEntries([...options].map((option) => [`npm_config_${option}`, 'true']));
  const { output } = await runNode(['scripts/start.mjs', 'jobs'], { env: { ...process.env, ...kept } });
  const [, command = ''] = output.split(': npm start -- jobs');
  expect(command.trim().split(' ').sort()).toEqual([...options].map((option) => `--${option}`).sort());
});
