import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { installPackages, locate } from '../servers/programs.js';

/** The distribution's Python comes first, because another one on the PATH may not see packages installed with apt. */
const CANDIDATES = ['/usr/bin/python3', 'python3'] as const;

/** A Python module, and the packages that provide it. */
export interface PythonModule {
  readonly module: string;
  /** The name of the pip package. */
  readonly pip: string;
  /** The name of the Debian package. */
  readonly debian: string;
}

/**
 * Returns the path of a Python that can import the module. Installs the module first if that is necessary, possible and
 * allowed.
 * @throws Error that names what to install, because a test must fail rather than be skipped
 */
export async function findPythonWith(required: PythonModule, env: NodeJS.ProcessEnv = process.env): Promise<string> {
  const { module, pip, debian } = required;
  const python =
    (await find(module, env)) ?? ((await installPackages([debian], env)) ? await find(module, env) : undefined);
  if (python !== undefined) return python;
  throw new Error(`This test needs Python 3 with ${module}: pip install ${pip} (Debian: apt-get install ${debian}).`);
}

async function find(module: string, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  for (const candidate of CANDIDATES) {
    const python = candidate.startsWith('/') ? candidate : locate(candidate, env);
    if (python !== undefined && (await canImport(python, module))) return python;
  }
  return undefined;
}

async function canImport(python: string, module: string): Promise<boolean> {
  const child = spawn(python, ['-c', `import ${module}`], { stdio: 'ignore' });
  child.once('error', () => undefined);
  const [code] = (await once(child, 'close')) as [number | null];
  return code === 0;
}
