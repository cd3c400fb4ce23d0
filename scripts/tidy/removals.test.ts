import { expect, test } from 'vitest';
import { layering } from './layering.ts';
import { sourceOf } from './repository.ts';

const found = (path: string, text: string) => layering(sourceOf(`services/broker/src/${path}`, text));

test.each([
  ['const permit = {} as RemovalPermit;', 'replication/removal/gate-context.ts'],
  ['await runtime.disk.remove(path);', 'log/segment/segment.ts'],
  ['file.truncate(0);', 'log/segment/segment.ts'],
])('%s belongs in %s', (text, place) => {
  expect(found(place, text)).toEqual([]);
  expect(found('start/a.ts', text)).toEqual([expect.stringContaining('may not destroy records')]);
});
