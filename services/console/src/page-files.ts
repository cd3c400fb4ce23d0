import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { execPath } from 'node:process';
import { promisify } from 'node:util';

export type PageFiles = Readonly<Record<'index.html' | 'main.js' | 'style.css', string>>;

/**
 * Builds the page in a child process, so that the broker does not load a bundler. Only a broker that runs from its
 * sources does this: in a bundle, `scripts/package/console-page.ts` replaces this module with the result.
 */
export async function readPageFiles(): Promise<PageFiles> {
  const builder = join(import.meta.dirname, '../../../scripts/package/console-page.ts');
  // The options of the broker's Node, such as a debugger's port, must not apply to the child.
  const { stdout } = await promisify(execFile)(execPath, [builder], { env: {}, maxBuffer: 16 << 20, timeout: 120_000 });
  return JSON.parse(stdout);
}
