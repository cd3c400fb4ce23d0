/** npm runs this script after `npm pack`. It restores the files that `prepack.ts` changed. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { restoreManifest } from './manifest.ts';
import { restorePages } from './pages.ts';

restoreManifest(process.cwd());
restorePages(process.cwd());
rmSync(join(process.cwd(), 'LICENSE'), { force: true });
