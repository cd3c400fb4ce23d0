import { expect, test } from 'vitest';
import { examineRules } from './unmatchable-rules.ts';

const acl = (name: string, principal: string, permissionType: string) => ({
  pattern: { type: 'topic', name, patternType: 'literal' },
  entry: { principal, host: '*', operation: 'read', permissionType },
});

test('the stored rules that can never match are named with their removal, a Deny first', async () => {
  const admin = {
    describeAcls: async () => [
      acl('orders*', 'User:a', 'allow'),
      acl('orders ', 'User:a', 'deny'),
      acl('orders', 'User:User:bob', 'deny'),
    ],
    describeClientQuotas: async () =>
      ['a', 'a ', null].map((user) => ({ entity: { user }, limits: { producer_byte_rate: 1 } })),
    describeUserScramCredentials: async () => [{ user: 'User:bob' }],
  };
  expect((await examineRules(admin as never)).findings).toMatchObject([
    {
      severity: 'warning',
      remedy: expect.stringContaining("--remove --topic 'orders ' --resource-pattern-type literal"),
    },
    { severity: 'note', what: expect.stringContaining('"orders*"') },
    { severity: 'note', remedy: expect.stringContaining("--user 'a ' --delete-config producer_byte_rate") },
  ]);
});
