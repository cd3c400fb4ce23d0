/** Runs one probe, and redirects its imports of the product to the code of a release. */
import { readFileSync, writeFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { deserialize } from 'node:v8';

const [inputFile, outputFile] = process.argv.slice(2) as [string, string];
const { probe, input, code } = deserialize(readFileSync(inputFile));
const project = new URL('../../../', import.meta.url).href;
const release = `${pathToFileURL(code.root)}/`;

registerHooks({
  resolve(specifier, context, next) {
    const { parentURL } = context;
    if (!parentURL?.startsWith(`${project}tests/`) || !/^@naru\/|^(?:\.\.\/)+(?:services|packages)\//.test(specifier))
      return next(specifier, context);
    return next(specifier, { ...context, parentURL: release + parentURL.slice(project.length) });
  },
});

const unabridged = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity, compact: true };
// By default, `inspect` shows the first 50 bytes of a buffer.
Object.assign(process.getBuiltinModule('node:buffer'), { INSPECT_MAX_BYTES: Infinity });

const observed: object = await (await import(probe)).default(input, code);
const texts = Object.entries(observed).map(([key, value]) => [
  key,
  typeof value === 'string' ? value : inspect(value, unabridged),
]);
writeFileSync(outputFile, JSON.stringify(Object.fromEntries(texts)));
// An earlier release may leave a timer behind.
process.exit(0);
