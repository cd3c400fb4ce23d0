import { expect, test } from 'vitest';
import { layering } from './layering.ts';
import { sourceOf } from './repository.ts';

const found = (path: string, text: string) => layering(sourceOf(`services/broker/src/${path}`, text));

test.each([
  ['await log.lifecycle.truncateTo(0);', 'replication/removal/a.ts'],
  ['await log.lifecycle.deleteRecordsBefore(5);', 'replication/removal/a.ts'],
  ['await this.#options.logs.delete(topicId, 0);', 'replication/removal/a.ts'],
  ['await runtime.disk.remove(path);', 'log/segment/segment.ts'],
  ['file.truncate(0);', 'log/segment/segment.ts'],
])('%s belongs in %s', (text, place) => {
  expect(found(place, text)).toEqual([]);
  expect(found('start/a.ts', text)).toEqual([expect.stringContaining('may not destroy records')]);
});
