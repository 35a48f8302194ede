import { JSON_FLAG } from '../arguments.js';
import type { Command } from '../command.js';
import { listEnginesWithDdl } from '../engines/engines.js';
import { CliError } from '../errors.js';
import { EXIT } from '../exit-codes.js';
import { Target } from '../target.js';

export const schema: Command = {
  operands: '[engine]',
  summary: 'Print the statements that create the tables',
  description: [
    `Prints the DDL of the lock table and the marks table. It does not connect, and needs no driver. The engine is one of ${listEnginesWithDdl().join(', ')}. By default, it is taken from the backend URL.`,
  ],
  flags: { fences: { help: 'Also print the fence table, for fenced transactions' }, ...JSON_FLAG },
  examples: ['postgres', '--table shop_locks | psql "$DATABASE_URL"'],
  exitCodes: { [EXIT.ok]: 'The statements were printed' },

  async execute(args, { stdout }) {
    const [name] = args.getOperands(1);
    const target = new Target(args, name === undefined ? undefined : `${name}:`);

    if (!target.engine.createDdl) {
      const engines = listEnginesWithDdl().join(', ');
      throw new CliError(`There is no DDL for this backend. The command supports these engines: ${engines}.`);
    }

    const statements = await target.engine.createDdl(target, args.isSet('fences'));

    if (args.isSet('json')) {
      stdout.json({ statements });
    } else {
      const script = statements.map((statement) => `${statement};`).join('\n\n');
      for (const line of script.split('\n')) stdout.line(line);
    }

    return EXIT.ok;
  },
};
