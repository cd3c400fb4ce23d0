import { identifyErrors } from '@naru/runtime';
import { expect, test } from 'vitest';
import * as sdk from './index.ts';

test('an error of a minified copy is an instance of its class and its base classes, and of no other', () => {
  class A extends Error {}
  class B extends A {}
  identifyErrors('client', { KafkaError: A, UnrecoverableError: B });
  class Own extends sdk.UnrecoverableError {}
  const classes = [sdk.KafkaError, sdk.UnrecoverableError, sdk.PostponeError, Own, B];
  expect(classes.map((type) => new B() instanceof type)).toEqual([true, true, false, false, true]);
  expect(classes.map((type) => new Own('') instanceof type)).toEqual([true, true, false, true, true]);
  expect([B.name, new Own('').name]).toEqual(['UnrecoverableError', 'Own']);
});

test('another error with the same name is not recognized', () => {
  const strangers = [Error, sdk.KafkaError].map(
    (base) => new (class PostponeError extends (base as typeof Error) {})(),
  );
  for (const value of [...strangers, null, 'text', Object.create(null)]) {
    expect(value instanceof sdk.PostponeError).toBe(false);
  }
});
