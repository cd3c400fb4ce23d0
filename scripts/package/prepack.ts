/**
 * npm runs this script before `npm pack` and `npm publish` of a service. The repository runs from its TypeScript
 * sources, but an installed package cannot, because Node does not strip types under node_modules. The tarball therefore
 * contains bundles, declarations and its own `exports`.
 */
import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeBundles } from './bundle.ts';
import { writeDeclarations } from './declarations.ts';
import { publicSourcesOf, publishedSourcesOf, publishManifest, readManifest, root } from './manifest.ts';
import { publishPages } from './pages.ts';

const service = process.cwd();
const dist = join(service, 'dist');
const manifest = readManifest(service);
const sources = publishedSourcesOf(manifest);
rmSync(dist, { recursive: true, force: true });
await writeBundles({ service, sources, dist, formats: ['es', 'cjs'], manifest });
writeDeclarations(service, publicSourcesOf(manifest), dist, manifest);
copyFileSync(join(root, 'LICENSE'), join(service, 'LICENSE'));
publishPages(service);
publishManifest(service, Object.keys(sources));
