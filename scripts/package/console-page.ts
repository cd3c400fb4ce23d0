/** Builds the console's page. As a program, it prints the files as JSON for a broker that runs from its sources. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Plugin, rolldown } from 'rolldown';
import type { PageFiles } from '../../services/console/src/page-files.ts';
import { root } from './manifest.ts';

const folder = join(root, 'services/console/src/page');
const loader = join(root, 'services/console/src/page-files.ts');

/** Called with the path of each input before it is read. */
type OnInput = (path: string) => void;

/** Embeds the page in the bundle of a broker. */
export function consolePage(onInput: OnInput): Plugin {
  return {
    name: 'console-page',
    load: async (id) =>
      id === loader ? `export const readPageFiles = async () => (${JSON.stringify(await buildPage(onInput))});` : null,
  };
}

async function buildPage(onInput: OnInput = () => {}): Promise<PageFiles> {
  const read = (path: string): string => {
    onInput(path);
    return readFileSync(path, 'utf8');
  };
  // The rules of the views come last, so that they override the common ones.
  const sheets = [...new Set(['styles/*.css', '**/*.css'].flatMap((glob) => globSync(glob, { cwd: folder }).sort()))];
  const paths = sheets.map((sheet) => join(folder, sheet));
  // A new style sheet changes only its directory.
  for (const path of paths) onInput(dirname(path));
  await using bundle = await rolldown({
    input: join(folder, 'main.tsx'),
    platform: 'browser',
    tsconfig: false,
    transform: { jsx: { runtime: 'automatic', importSource: 'preact' }, target: 'es2023' },
    plugins: [{ name: 'inputs', load: (id) => void (id.startsWith('/') && onInput(id)) }],
    checks: { pluginTimings: false },
    onLog: (_level, log) => {
      throw new Error(log.message);
    },
  });
  const { output } = await bundle.generate({ format: 'es', minify: true, codeSplitting: false });
  return {
    'index.html': read(join(folder, 'index.html')),
    'main.js': output[0].code,
    'style.css': [fileURLToPath(import.meta.resolve('uplot/dist/uPlot.min.css')), ...paths].map(read).join('\n'),
  };
}

if (import.meta.main) process.stdout.write(JSON.stringify(await buildPage()));
