import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import pMap from 'p-map';
import { ROOT, ScriptError } from '../support/script.ts';
import { Application } from './application.ts';
import type { Recipe } from './applications.ts';
import { withProcess } from './requests.ts';

const GUIDE = 'sample-app/README.md';

/** A project created by `nest new`, with an unchanged copy of the sample application and the packages of its README. */
export class ShopApplication extends Application {
  readonly #folder: string;

  constructor(folder: string, recipe: Recipe) {
    super(folder, { ...recipe, packages: readPackages() });
    this.#folder = folder;
  }

  override addExample(): void {
    for (const name of ['src', 'test']) {
      rmSync(join(this.#folder, name), { recursive: true });
      cpSync(join(ROOT, 'sample-app', name), join(this.#folder, name), { recursive: true });
    }
  }

  /** Sends 150 buyers, ten at a time, to two instances that differ only in `PORT`. */
  override async checkResponses(): Promise<void> {
    const withShop = (work: (port: number) => Promise<number[]>) =>
      withProcess(join(this.#folder, 'dist/main.js'), this.#folder, work);
    const buyers = Array.from({ length: 150 }, (_, i) => i);
    const statuses = await withShop((first) =>
      withShop((second) => pMap(buyers, (i) => order(i % 2 ? first : second, i), { concurrency: 10 })),
    );
    const [sold, refused] = [201, 409].map((expected) => statuses.filter((status) => status === expected).length);
    if (sold !== 100 || refused !== 50)
      throw new ScriptError(`Expected 100 sold and 50 refused orders, but got ${sold} and ${refused}.`);
  }
}

function readPackages(): string[] {
  const text = readFileSync(join(ROOT, GUIDE), 'utf8').replaceAll('\\\n', '');
  const packages = /^npm install (@nestjs.*)/m.exec(text)?.[1];
  if (!packages) throw new ScriptError(`${GUIDE} has no line that starts with "npm install @nestjs".`);
  return packages.split(/\s+/);
}

async function order(port: number, number: number): Promise<number> {
  const response = await fetch(`http://127.0.0.1:${port}/orders`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ requestId: `order-${number}`, buyer: `buyer-${number}`, sku: 'lamp' }),
  });
  await response.text();
  return response.status;
}
