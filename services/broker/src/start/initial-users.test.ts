import { ConfigError } from '@naru/config';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { parseBrokerConfig } from '../config/broker-config.ts';
import { addInitialUsers, storeInitialUsers } from './initial-users.ts';

test('a file of users that is cut or changed at any byte stops the start before a credential is written', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { runtime } = simulation.addNode('broker');
  const config = parseBrokerConfig({
    'node.id': '1',
    'process.roles': 'broker,controller',
    'controller.listener.names': 'CONTROLLER',
    listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093',
    'controller.quorum.voters': '1@localhost:9093',
    'log.dirs': '/data',
  });
  const path = '/data/initial-users.json';
  const sweep = async () => {
    await runtime.disk.makeDirectory('/data');
    for (const name of ['alice', 'bob'])
      await storeInitialUsers(runtime, config, [{ name, password: 'secret', mechanism: 'SCRAM-SHA-256' }]);
    const intact = Buffer.from(await runtime.disk.readFile(path));
    expect(intact.toString()).toMatch(/bob.*alice/);
    for (let at = 1; at < intact.length; at++) {
      for (const damaged of [intact.subarray(0, at), intact.with(at, intact.readUInt8(at) ^ 1)]) {
        await runtime.disk.replaceFile(path, damaged);
        await expect(addInitialUsers(runtime, config)).rejects.toThrow(ConfigError);
      }
    }
  };
  await simulation.complete(sweep());
});
