import fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseJaas } from './jaas.ts';

const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';

test('reads the line that every Kafka client has', () => {
  const entry = parseJaas(`${module} required username="alice" password="a\\"b\\\\c;=' d" serviceName=kafka;`);
  expect(entry?.module).toBe('PlainLoginModule');
  expect(entry?.options).toEqual(
    new Map([
      ['username', 'alice'],
      ['password', `a"b\\c;=' d`],
      ['serviceName', 'kafka'],
    ]),
  );
  expect(parseJaas(`  ${module}\n required\n user_b='x' ;`)?.options.get('user_b')).toBe('x');
});

test.each([
  ['', 'nothing'],
  [`${module} required username="alice" password="x"`, 'no semicolon'],
  [`${module} username="alice";`, 'no flag'],
  [`${module} required username="alice;`, 'an open quote'],
  [`${module} required username=;`, 'no value'],
  [`${module} required; ${module} required;`, 'two modules'],
])('rejects %s: %s', (text) => {
  expect(parseJaas(text)).toBeUndefined();
});

test('any password can be quoted, and no input is slow to parse', () => {
  fc.assert(
    fc.property(fc.string({ unit: 'binary', maxLength: 40 }), fc.string({ maxLength: 100 }), (password, text) => {
      const quoted = password.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n').replaceAll('\r', '\\r');
      expect(parseJaas(`M required p="${quoted}";`)?.options.get('p')).toBe(password);
      parseJaas(`M required ${text};`);
    }),
    { seed: 3, numRuns: 300 },
  );
});
