import { type Browser, chromium } from 'playwright-core';
import { findOrInstall } from './servers/programs.js';

/** Starts headless Chromium: the program that `LOCKED_CHROMIUM` names, or else `chromium` on the PATH. */
export async function launchChromium(): Promise<Browser> {
  const executablePath =
    process.env['LOCKED_CHROMIUM'] ??
    (await findOrInstall({ program: 'chromium', packages: ['chromium'] }, process.env));
  if (executablePath === undefined)
    throw new Error('This test needs Chromium. Install `chromium`, or set LOCKED_CHROMIUM to the path of Chrome.');
  return await chromium.launch({
    executablePath,
    args: [
      ...['--disable-gpu', '--disable-quic', '--no-first-run'],
      ...['--disable-background-networking', '--disable-component-update', '--disable-sync'],
      // The browser must not contact anything but the test's own servers.
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ],
  });
}
