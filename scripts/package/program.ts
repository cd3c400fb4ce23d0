import { join } from 'node:path';
import { writeBundles } from './bundle.ts';
import { readManifest, root } from './manifest.ts';

/** Writes the bundle of the `naru` command, with broker and coordinator, into `dist/cli`. */
export async function writeProgram(dist: string, commit?: string): Promise<void> {
  const service = join(root, 'services/cli');
  await writeBundles({
    service,
    sources: { './main': 'src/program.ts' },
    dist: join(dist, 'cli'),
    formats: ['es'],
    isProgram: true,
    manifest: readManifest(root),
    ...(commit === undefined ? {} : { commit }),
  });
}
