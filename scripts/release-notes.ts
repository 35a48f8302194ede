// Prints the changelog section of a tag, with links to the older upgrade steps and the faults.
// Fails unless the tag, package.json and the changelog name the same version.
import { readFileSync } from 'node:fs';
import { readManifest } from './support/manifest.ts';
import { main, ScriptError } from './support/script.ts';

const BEFORE_UPGRADING =
  'Before you upgrade, [check your data](docs/internals/storage-formats.md#check-your-data). If you skip a release, the [changelog](CHANGELOG.md) says where to find its steps.';

await main(() => {
  const [tag] = process.argv.slice(2);
  const { version } = readManifest('.');
  if (tag !== `v${version}`) throw new ScriptError(`The tag is ${tag}, but package.json has version ${version}.`);
  const [, section = ''] = readFileSync('CHANGELOG.md', 'utf8').split(/^## /m);
  const [heading = '', ...lines] = section.split('\n');
  if (heading.split(' ')[0] !== version) {
    throw new ScriptError(`The first section of CHANGELOG.md is "${heading}", but it must be "${version}".`);
  }
  // On the page of a release, a relative link would not lead to the repository's file.
  const files = `${process.env.GITHUB_SERVER_URL}/${process.env.GITHUB_REPOSITORY}/blob/${tag}/`;
  const notes = `${lines.join('\n').trim()}\n\n${BEFORE_UPGRADING}`;
  console.log(notes.replaceAll('](#', '](CHANGELOG.md#').replaceAll(/]\((?!https?:)/g, `](${files}`));
});
