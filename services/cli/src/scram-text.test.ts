import { expect, test } from 'vitest';
import { addedUser, scramText } from './scram-text.ts';

test.each([
  ['[name="ops",password="pw-1"]', { name: 'ops', password: 'pw-1' }],
  ['[name=ops, password=a,"b", iterations="8192"]', { name: 'ops', password: 'a,"b"', iterations: 8192 }],
  ['[name=ops,salt="AQI=",saltedpassword="AwQ="]', { salt: Buffer.of(1, 2), saltedPassword: Buffer.of(3, 4) }],
])('--add-scram SCRAM-SHA-512=%s', (fields, user) => {
  expect(addedUser(`SCRAM-SHA-512=${fields}`)).toMatchObject({ mechanism: 'SCRAM-SHA-512', ...user });
});

test.each([
  ['[password=pw]', '--add-scram must be'],
  ['[name=a,saltedpassword=AwQ=]', 'saltedpassword needs salt'],
  ['[name=a,password=b,salt=?]', 'salt must be in Base64'],
])('--add-scram SCRAM-SHA-512=%s is rejected', (fields, message) => {
  expect(() => addedUser(`SCRAM-SHA-512=${fields}`)).toThrow(message);
});

test('kafka-configs.sh keeps quotes in a password', () => {
  expect(scramText('SCRAM-SHA-256', 'password="pw"').password).toBe('"pw"');
});
