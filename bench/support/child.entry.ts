/** The entry point of the processes that `child.ts` starts. Calls one exported function of one module. */
const [module = '', name = '', input = ''] = process.argv.slice(2);
const loaded = (await import(`../${module}.js`)) as Record<string, ((input: unknown) => Promise<unknown>) | undefined>;
const work = loaded[name];
if (!work) throw new Error(`The module ${module} does not export ${name}.`);
// Exit when the parent disconnects. It has either received the result or been killed, and nothing else would end this
// process.
process.once('disconnect', () => process.exit());
const output = await work(input === 'undefined' ? undefined : JSON.parse(input));
process.send?.({ output });

export {};
