import { markStatements } from '../../../../lib/backends/sql/marks/mark.statements.js';
import { MarkTable } from '../../../../lib/backends/sql/marks/mark.table.js';
import { postgresMarkDialect } from '../../../../lib/backends/sql/postgres/postgres.statements.js';
import { getSlotKey } from '../../../../lib/core/operations/record-keys.js';

it.each([
  ['a heartbeat', 'acquirer', getSlotKey(0)],
  ['a job record', 'holder', 'report'],
])('reads and writes %s with the priority %s', async (_name, expected, key) => {
  const priorities = new Set<string>();
  const marks = new MarkTable(markStatements('marks', postgresMarkDialect), {
    prepare: () => undefined,
    isMissing: () => false,
    run: (_statement, _params, priority) => void priorities.add(priority),
  });
  await marks.replace(key, undefined, 'a');
  await marks.replace(key, 'a', 'b');
  expect([...priorities]).toEqual([expected]);
});
