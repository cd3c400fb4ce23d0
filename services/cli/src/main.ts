/**
 * The entry of the `naru` command in a checkout. It runs a cached bundle of the sources, which loads several times
 * faster than their hundreds of modules. Packages and releases contain a bundle of `program.ts` instead.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { currentBundle, needsSources } from './bundle-cache.ts';

const root = join(import.meta.dirname, '../../..');
const bundle = needsSources(process.execArgv, process.env)
  ? undefined
  : currentBundle({
      directory: join(root, 'node_modules/.cache/bundles'),
      builder: join(root, 'scripts/package/checkout-bundle.ts'),
    });
await (bundle === undefined ? import('./program.ts') : import(pathToFileURL(bundle).href));
