import { expect, test } from 'vitest';
import { isObservable, ObservableResults } from './observable-results.ts';

test('Observables are logged once a minute, with their number', () => {
  const logged: object[] = [];
  let nowMs = 0;
  const results = new ObservableResults({ error: (fields) => logged.push(fields) }, () => nowMs);
  results.check({ subscribe: true }, 'the handler');
  expect(results.reason).toBeUndefined();
  for (; nowMs <= 60_000; nowMs += 20_000) results.check({ subscribe() {} }, 'the handler');
  expect(logged).toEqual([{ records: 1 }, { records: 4 }]);
  expect(results.reason).toMatch(/^the handler returned an Observable.*lastValueFrom/);
});

test('other results are no Observables, and are not read', () => {
  const strict = new Proxy({}, { get: () => expect.unreachable() });
  expect([undefined, null, 'subscribe', 5, [], strict].filter(isObservable)).toEqual([]);
});
