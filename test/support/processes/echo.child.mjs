// Child process of child.extras.spec.ts. It sends each of its arguments as a message, and then runs commands.
import { once } from 'node:events';

const commands = {
  echo: (value) => value,
  async echoAfterNextCommand(value) {
    await once(process, 'message');
    await new Promise((resolve) => setImmediate(resolve));
    return value;
  },
  fail() {
    throw new Error('The command has failed.');
  },
  crash: () => new Promise(() => process.stderr.write('Out of luck.', () => process.exit(3))),
};

process.on('SIGTERM', () => process.exit(0));
process.on('message', async ({ id, command, args }) => {
  try {
    process.send({ id, result: await commands[command](...args) });
  } catch (error) {
    process.send({ id, error: error.message });
  }
});
for (const message of process.argv.slice(2)) process.send(message);
