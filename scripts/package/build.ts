/**
 * Builds the package `naru` into `dist`: the SDK, the cluster for tests, and the `naru` command with broker and
 * coordinator. npm runs it when it packs this repository, also for an installation from a git URL. `npm install` in a
 * checkout passes `--checkout`, which builds only what the manual's samples need to import `naru` there.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeBundles } from './bundle.ts';
import { writeDeclarations } from './declarations.ts';
import { publicSourcesOf, readManifest, root } from './manifest.ts';
import { writeProgram } from './program.ts';

const isCheckout = process.argv.includes('--checkout');
const dist = join(root, 'dist');
const manifest = readManifest(root);
rmSync(dist, { recursive: true, force: true });
// The bundles are separate, so that an application that bundles the SDK does not include the broker's store.
for (const name of ['client', 'testing']) {
  const service = join(root, 'services', name);
  // The libraries on top of the SDK share its modules, so that each class exists once.
  const libraries = name === 'client' ? ['streams', 'connect', 'schema-registry'] : [];
  const entries = libraries.map((library) => [`./${library}`, `../${library}/src/index.ts`]);
  const sources = { ...publicSourcesOf(readManifest(service)), ...Object.fromEntries(entries) };
  await writeBundles({
    service,
    sources,
    dist: join(dist, name),
    formats: isCheckout ? ['es'] : ['es', 'cjs'],
    manifest,
  });
  if (!isCheckout) writeDeclarations(service, sources, join(dist, name), manifest);
}
if (!isCheckout) await writeProgram(dist);
