import { expect, test } from 'vitest';
import { exactTopicPattern } from './topic-pattern.ts';

const topics = ['logs.eu', 'logs-eu', 'logs.us', 'logs_us', 'logseu', 'a', 'ab'];

test.each([
  ['logs.eu', 'logs.eu'],
  [" 'logs.eu' ", 'logs.eu'],
  ['logs.eu, logs.us', 'logs.eu logs.us'],
  ['logs.eu|(a|ab)', 'logs.eu a ab'],
  ['[a,b]{1,2},logs.us', 'logs.us a ab'],
  ['logs(.)eu', 'logs.eu logs-eu'],
  ['logs.*s', 'logs.us logs_us'],
  ['logs eu', ''],
  ['..', ''],
])('a change of %j applies to %j', (text, selected) => {
  const pattern = exactTopicPattern('topic', text);
  expect(topics.filter((topic) => pattern.test(topic)).join(' ')).toBe(selected);
});
