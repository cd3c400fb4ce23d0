// These probes need clusters of their own: one changes the permissions, and the other asks the doctor.

import { join } from 'node:path';
import { describe, test } from 'vitest';
import { freePortOffset } from '../../../harness/ports.ts';
import { RollingNodes } from '../../../processes/rolling-nodes.ts';
import type { Observations } from '../compare.ts';
import { type Code, compareReleases, comparisonTimeoutMs, hasOracles, runProbe } from '../probe.ts';

async function observePermissions(code: Code): Promise<Observations> {
  await using stack = new AsyncDisposableStack();
  const nodes = stack.adopt(new RollingNodes(), (each) => each.close());
  const command = join(code.root, 'bin/naru');
  const offset = await freePortOffset(2, 1);
  const [superUserAddress, userAddress] = [9092, 9102].map((port) => `127.0.0.1:${port + offset}`);
  const coordinator = {
    'node.id': 1,
    'data.dir': join(nodes.folder, 'coordinator'),
    'client.port': 2181 + offset,
    'peer.port': 2888 + offset,
    'metrics.port': 9405 + offset,
    members: `1@localhost:${2888 + offset}:${2181 + offset}`,
  };
  await nodes.restart('coordinator', 1, coordinator, 'SIGTERM', command);
  const observed: Observations = {};
  for (const isOpen of [false, true]) {
    const broker = {
      'broker.id': 1,
      'log.dirs': join(nodes.folder, 'broker'),
      'coordinator.connect': `localhost:${2181 + offset}`,
      'metrics.port': 9404 + offset,
      listeners: `PLAINTEXT://${superUserAddress},SASL_PLAINTEXT://${userAddress}`,
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_ada="secret";',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'allow.everyone.if.no.acl.found': `${isOpen}`,
    };
    await nodes.stop('broker', 1);
    await nodes.restart('broker', 1, broker, 'SIGTERM', command);
    const input = { superUserAddress, userAddress, mode: isOpen ? 'open' : 'closed' };
    Object.assign(observed, await runProbe(new URL('permissions.probe.ts', import.meta.url), code, input));
  }
  return observed;
}

describe.skipIf(!hasOracles)('administration of earlier releases', { timeout: comparisonTimeoutMs }, () => {
  test('the same ACLs permit the same calls', () => compareReleases('permissions', observePermissions));

  test('routine scripts have the same outcome', () =>
    compareReleases('scripts', (code) => runProbe(new URL('scripts.probe.ts', import.meta.url), code, undefined)));
});
