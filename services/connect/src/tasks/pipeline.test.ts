import { of } from 'rxjs';
import { expect, test } from 'vitest';
import { Pipeline, StageFailure } from './pipeline.ts';

/** Returns the number of records that pass a filter, which drops those that the predicate selects. */
function passed(predicate: () => unknown): number {
  const converter = { stage: 'VALUE_CONVERTER', plugin: 'Bytes', converter: { fromConnect: () => null } };
  const filter = { stage: 'TRANSFORMATION', plugin: 'Filter', transform: () => null, predicate, negate: false };
  const pipeline = new Pipeline(converter as never, converter as never, converter as never, [filter as never], true);
  return (pipeline.encode({ topic: 't', value: 'v' } as never) as readonly unknown[]).length;
}

test.each([
  ['a promise', async () => false],
  ['an Observable', () => of(false)],
  ['a generator', function* () {}],
])('a predicate that returns %s fails instead of selecting every record', (_, predicate) => {
  expect(() => passed(predicate)).toThrow(StageFailure);
});

test('other results of a predicate count by their truth', () => {
  expect([() => false, () => null, () => true, () => 'v'.match(/v/)].map(passed)).toEqual([1, 1, 0, 0]);
});
