import { readFileSync } from 'node:fs';
import { checkNodeVersion } from '../../../scripts/support/node-version.mjs';
import { innerEnvironment } from '../../../scripts/support/install.ts';
import { runNode } from '../../support/processes/run-node.js';

/** Imitates an older Node, which has another version number and does not run TypeScript. */
const OLDER_NODE = [
  '--no-strip-types',
  '--import',
  'data:text/javascript,Object.defineProperty(process.versions, "node", { value: "20.19.0" })',
];

it('the first program of every npm script refuses an older Node', async () => {
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as { scripts: Record<string, string> };
  const programs = new Set(Object.values(scripts).map((command) => command.split(' ')[1]!));
  for (const program of programs) {
    expect({ program, ...(await runNode([...OLDER_NODE, program])) }).toEqual({
      program,
      code: 2,
      output: 'nestjs-locked needs Node 26 or newer; this is Node 20.19.0.\n',
    });
  }
});

describe('npm start', () => {
  it('explains in one line that npm consumed an option because `--` was missing', async () => {
    const env = { ...process.env, npm_config_json: 'true', npm_config_buyers: '5' };
    expect(await runNode(['scripts/start.ts'], { env })).toEqual({
      code: 2,
      output: expect.stringMatching(
        /^npm did not pass --buyers --json to the demo\..* npm start -- --buyers --json\n$/,
      ),
    });
  });

  it.each(['8.17.0', '24.16.0', '25.9.0'])('rejects Node %s with a one-line message', (version) => {
    expect(checkNodeVersion(version)).toBe(`nestjs-locked needs Node 26 or newer; this is Node ${version}.`);
  });

  it.each(['26.0.0', '26.1.0', '27.0.0'])('accepts Node %s', (version) => {
    expect(checkNodeVersion(version)).toBeUndefined();
  });

  it('passes only the registry settings of the outer npm to the inner npm', () => {
    const registrySettings = {
      npm_config_registry: 'https://npm.example',
      npm_config_https_proxy: 'p',
      NPM_CONFIG_CAFILE: 'c',
    };
    const outer = {
      npm_config_json: 'true',
      npm_config_omit: 'dev',
      npm_config_dry_run: 'true',
      npm_config_prefix: '/',
    };
    expect(innerEnvironment({ ...registrySettings, ...outer, PATH: '/bin' })).toEqual({
      ...registrySettings,
      PATH: '/bin',
    });
  });
});
