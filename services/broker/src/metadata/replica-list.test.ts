import { expect, test } from 'vitest';
import { type BrokerRegistration, decodeBroker, encodeBroker, replicaKey } from './znode-codecs.ts';

test('a registration lists all replicas of an offline directory and of an impaired directory', () => {
  const keys = Array.from({ length: 20_000 }, (_, i) => replicaKey(`${Math.floor(i / 10)}`.padStart(22, 'A'), i % 10));
  const offline = { endOffset: 0, leaderEpoch: -1, beyondRecoveryPoint: false, isOffline: true };
  const registration: BrokerRegistration = {
    ...{ endpoints: [], rack: undefined, directoryId: 'directory', stopping: false, features: {} },
    damaged: new Map(keys.map((key) => [key, offline])),
    impairments: { disk: undefined, links: new Map(), directories: [{ stage: 'failed', replicas: new Set(keys) }] },
  };
  const data = encodeBroker(registration);
  const { damaged, impairments } = decodeBroker('/brokers/ids/1', data);
  expect(data.length).toBeLessThan(1_048_576);
  expect(
    keys.filter((key) => !damaged.get(key)?.isOffline || !impairments?.directories?.[0]?.replicas.has(key)),
  ).toEqual([]);
});
