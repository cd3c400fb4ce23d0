// Copies the data objects of a store into synced files: `node bench/limits/plain-downloads.ts URL DIRECTORY`.
import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { objectStoreOf } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';

/** As many full objects as a restore requests at a time. */
const concurrency = 8;

const [url = '', directory = ''] = process.argv.slice(2);
const store = objectStoreOf(createNodeRuntime(), url);
const objects = (await Array.fromAsync(store.list(''))).filter(({ key }) => key.endsWith('.data')).values();
const download = async (): Promise<void> => {
  for (const { key } of objects) await writeFile(join(directory, basename(key)), await store.get(key), { flush: true });
};
await Promise.all(Array.from({ length: concurrency }, download));
store.close();
