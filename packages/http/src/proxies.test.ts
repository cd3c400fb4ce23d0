import { expect, test } from 'vitest';
import { proxyProblem, TrustedProxies } from './proxies.ts';

test.each([
  ['192.0.2.9', '192.0.2.1', 'https', '192.0.2.9', false],
  ['10.0.0.1', '192.0.2.7, 192.0.2.1', 'https', '192.0.2.1', true],
  ['::1', '192.0.2.1:4711, 10.0.0.2', 'https, http', '192.0.2.1', false],
  ['10.0.0.1', '[2001:db8::1]:4711', 'HTTPS', '2001:db8::1', true],
  ['10.0.0.1', '192.0.2.1, unknown', undefined, '10.0.0.1', false],
])('a request from %s for %s with %s comes from %s', (peer, chain, protocol, host, isEncrypted) => {
  const headers = { 'x-forwarded-for': chain, 'x-forwarded-proto': protocol };
  expect(
    new TrustedProxies(['10.0.0.0/24', '::1']).clientOf({ peer: { host: peer, isEncrypted: false }, headers }),
  ).toEqual({ host, isEncrypted });
});

test.each(['proxy.test', '*', '10.0.0.0/33', '10.0.0.0/'])('%s is rejected', (entry) => {
  expect(proxyProblem(['::1/128', entry])).toContain(`'${entry}'`);
});
