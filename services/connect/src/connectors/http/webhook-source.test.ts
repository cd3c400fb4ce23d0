import { expect, test } from 'vitest';
import { WebhookSource } from './webhook-source.ts';

const problemsOf = (config: object) => WebhookSource.validate?.({ listeners: ['http://:8090'], ...config }, {});

test('a listener for other hosts is invalid without authentication', () => {
  expect(problemsOf({})).toEqual({ listeners: expect.stringContaining('network.trusted=true') });
});

test.each([
  { listeners: ['http://localhost:8090'] },
  { 'webhook.signature.secret': 'secret' },
  { 'rest.bearer.token': 'token' },
  { 'rest.users.file': 'users.properties' },
  { 'network.trusted': true },
])('a listener is valid with %j', (config) => {
  expect(problemsOf(config)).toEqual({});
});
