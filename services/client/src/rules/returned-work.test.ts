import { defer, EMPTY, Observable, of, Subject, throwError } from 'rxjs';
import { expect, test } from 'vitest';
import { ReturnedGeneratorError, returnedWork } from './returned-work.ts';

test('an Observable is subscribed to once, and its work ends with its completion', async () => {
  const subject = new Subject<number>();
  const events: string[] = [];
  const observable = defer(() => {
    events.push('subscribed');
    return subject;
  });
  const work = returnedWork(observable, 'the handler')?.then(() => events.push('ended'));
  subject.next(1);
  await Promise.resolve();
  events.push('completing');
  subject.complete();
  await work;
  expect(events).toEqual(['subscribed', 'completing', 'ended']);
  await expect(returnedWork(EMPTY, 'the handler')).resolves.toBeUndefined();
});

test('the error of an Observable is the error of its work', async () => {
  const failing = throwError(() => new Error('refused'));
  await expect(returnedWork(failing, 'the handler')).rejects.toThrow('refused');
});

test('a signal ends the subscription and fails the work', async () => {
  const abort = new AbortController();
  let isSubscribed = true;
  const endless = new Observable(() => () => {
    isSubscribed = false;
  });
  const work = returnedWork(endless, 'the handler', abort.signal);
  abort.abort(new Error('revoked'));
  await expect(work).rejects.toThrow('revoked');
  expect(isSubscribed).toBe(false);
  await expect(returnedWork(of(1), 'the handler', abort.signal)).rejects.toThrow('revoked');
});

test('a generator is refused', () => {
  for (const generator of [(function* () {})(), (async function* () {})()])
    expect(() => returnedWork(generator, 'the handler')).toThrow(ReturnedGeneratorError);
});

test('other results have no work, also with a method subscribe', () => {
  const strict = new Proxy({}, { get: () => expect.unreachable() });
  for (const result of [undefined, null, 1, 'text', [1].values(), { subscribe: () => expect.unreachable() }, strict])
    expect(returnedWork(result, 'the handler')).toBeUndefined();
});
