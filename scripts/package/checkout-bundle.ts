/**
 * Writes the bundle that the `naru` command of a checkout runs into the folder that is the argument.
 * `services/cli/src/bundle-cache.ts` decides when. Unlike a published bundle, it finds files where its sources do.
 */
import { globSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, isAbsolute, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type Plugin, rolldown } from 'rolldown';
import { stampOf } from '../../services/cli/src/bundle-cache.ts';
import { isExternal } from './bundle.ts';
import { consolePage } from './console-page.ts';
import { isLazyBuiltIn, lazyBuiltIns } from './lazy-built-ins.ts';
import { root } from './manifest.ts';

const folder = process.argv[2] as string;
const service = join(root, 'services/cli');

// These files decide how imports are resolved and translated. An added source matters only once another imports it.
const settings = ['{.,packages/*,services/*}/package.json', 'package-lock.json', 'tsconfig.json'];
const tools = ['checkout-bundle.ts', 'bundle.ts', 'console-page.ts', 'lazy-built-ins.ts'].map((name) =>
  join(import.meta.dirname, name),
);
const inputs = new Map(
  [...tools, ...globSync(settings, { cwd: root }).map((path) => join(root, path))].map((path) => [path, stampOf(path)]),
);

const likeSources: Plugin = {
  name: 'like-sources',
  // The stamp is taken before the file is read, so an edit during the build makes the bundle outdated.
  load: (id) => void (isAbsolute(id) && inputs.set(id, stampOf(id))),
  transform: {
    // The threads of Connect run the chunk of this module, which needs less time and memory than its sources.
    filter: { code: 'import.meta.', id: { exclude: /connect\/src\/threads\/thread-main\.ts$/ } },
    handler: (code, id) =>
      code
        .replaceAll("import.meta.resolve('#naru')", () => urlLiteral(join(service, 'src/main.ts')))
        .replaceAll('import.meta.url', () => urlLiteral(id))
        .replaceAll('import.meta.filename', () => JSON.stringify(id))
        .replaceAll('import.meta.dirname', () => JSON.stringify(dirname(id)))
        .replaceAll('import.meta.main', 'false'),
  },
};

function urlLiteral(path: string): string {
  return JSON.stringify(pathToFileURL(path).href);
}

const bundle = await rolldown({
  cwd: root,
  input: { main: join(service, 'src/program.ts') },
  platform: 'node',
  external: (id) => isExternal(id) && !isLazyBuiltIn(id),
  plugins: [likeSources, consolePage((path) => inputs.set(path, stampOf(path))), lazyBuiltIns()],
  treeshake: { moduleSideEffects: false },
  onLog: (_level, log) => {
    throw new Error(log.message);
  },
});
// V8 keeps the text of every module in memory, so comments are left out. One character beyond ASCII would double the
// size of that text.
const { output } = await bundle.generate({
  format: 'es',
  keepNames: true,
  comments: false,
  charset: 'ascii',
  chunkFileNames: '[name].js',
});
const files = [
  ...output.filter((part) => part.type === 'chunk').map(({ fileName, code }) => [fileName, code] as const),
  ['package.json', '{"type":"module"}'] as const,
  ['inputs.json', JSON.stringify(Object.fromEntries(inputs))] as const,
];
// A power loss must not leave empty files in a bundle that counts as complete.
await Promise.all(files.map(([name, text]) => writeFile(join(folder, name), text, { flush: true })));
