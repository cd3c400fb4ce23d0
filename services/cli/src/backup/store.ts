import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { PointCriteria } from '@naru/broker';
import { type ObjectStore, objectStoreOf, parseStoreUrl } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { UsageError, wholeNumber } from '../flags.ts';
import { sinceMs } from '../logs/since.ts';
import type { Values } from './flags.ts';

/** It is outside the data directory of a local cluster, so that it survives the loss of that directory. */
export const defaultDirectory = '.naru-backup';

/** Accepts a URL or the path of a directory. */
export function storeUrlOf(given = defaultDirectory): string {
  if (given === '') throw new UsageError('the URL of the store is empty');
  return parseStoreUrl(/^\w+(:|\/\/)/.test(given) ? given : pathToFileURL(resolve(given)).href).url;
}

export async function withStore<T>(url: string | undefined, work: (store: ObjectStore) => Promise<T>): Promise<T> {
  const store = objectStoreOf(createNodeRuntime(), storeUrlOf(url));
  return work(store).finally(() => store.close());
}

export function criteriaOf({ backup, at, point, partial, topic }: Values): PointCriteria {
  if (at !== undefined && point !== undefined) throw new UsageError('give either --at or --point');
  return {
    backupId: backup,
    atMs: at === undefined ? undefined : sinceMs(at, Date.now(), 'at'),
    round: point === undefined ? undefined : wholeNumber('point', point, 0),
    allowsPartial: partial,
    topic,
  };
}
