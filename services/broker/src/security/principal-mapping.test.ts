import { expect, test } from 'vitest';
import { parsePrincipalMapping } from './principal-mapping.ts';

/** The results of Kafka 4.4's `SslPrincipalMapper` for the same rules and subjects. */
const answersOfKafka: readonly (readonly [rules: string, subject: string, name: string | undefined])[] = [
  ['RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/', 'CN=Svc,OU=ServiceUsers,O=x', 'Svc'],
  [
    'RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/,RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L,DEFAULT',
    'CN=Adam,OU=Eng,O=x,L=b,ST=c,C=US',
    'adam@eng',
  ],
  ['RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U', 'OU=q,CN=abc.d', 'ABC.D'],
  ['RULE:.*/X/', 'CN=a', 'XX'],
  ['RULE:CN=(.*)/$1@$4/', 'CN=a', 'a@$4'],
  ['RULE:CN=(.*)/$10/', 'CN=q', 'q0'],
  ['RULE:CN=(.*)/$1\\/x/', 'CN=a', 'a/x'],
  ['RULE:(a|b)*x?/$1_/', 'abab', 'b__'],
  ['RULE:^CN=b$/x/', 'CN=a', undefined],
  [' RULE:CN=(\\w+).*/$1/L , DEFAULT ', 'CN=Ab,O=x', 'ab'],
  ['DEFAULT', 'CN=a', 'CN=a'],
  ['', 'CN=a', undefined],
];

test.each(answersOfKafka)('%s maps %s to %s', (rules, subject, name) => {
  expect(parsePrincipalMapping(rules)(subject)).toBe(name === undefined ? undefined : `User:${name}`);
});

test.each([
  ['RULE:CN=(.*)/$1', "cannot read 'RULE:CN=(.*)/$1'"],
  ['DEFAULT,RULE:CN=(.*)/$1/LU', "cannot read 'RULE:CN=(.*)/$1/LU'"],
  ['RULE:CN=(?!x)(.*)/$1/', 'look-ahead and back references are not supported'],
  ['RULE:CN=(/$1/', "the pattern 'CN=(' cannot be used"],
])('%s is refused with the reason', (rules, reason) => {
  expect(() => parsePrincipalMapping(rules)).toThrow(reason);
});
