import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { supportedFeatures } from './features.ts';
import { identityOf } from './testing/cluster-model.ts';
import { type BrokerRegistration, decodeBroker, encodeBroker, replicaKey } from './znode-codecs.ts';

const path = '/brokers/ids/1';
const topicId = 'AAAAAAAAAAAAAAAAAAAAAA';
const registration: BrokerRegistration = { ...identityOf(1), stopping: false, features: supportedFeatures };
const published = (fields: Partial<BrokerRegistration>) =>
  decodeBroker(path, encodeBroker({ ...registration, ...fields }));

function logEndsOf(count: number) {
  const ends = Array.from(
    { length: count },
    (_, partition) => [partition, { leaderEpoch: 12, endOffset: 123_456_789 }] as const,
  );
  return new Map([[topicId, new Map(ends)]]);
}

describe('the log ends in a registration', () => {
  test('are read as they were written', () => {
    const numbers = { leaderEpoch: fc.integer({ min: -1 }), endOffset: fc.maxSafeNat() };
    const end = fc.record(numbers, { noNullPrototype: true });
    const logEnds = fc.map(fc.stringMatching(/^[\w-]{22}$/), fc.map(fc.nat(), end));
    fc.assert(fc.property(logEnds, (ends) => void expect(published({ logEnds: ends }).logEnds).toEqual(ends)));
  });

  test.each([[[0, 1]], [[0, 1, 'x']], [[0, -2, 5]], [7]])('are rejected when a topic has %j', (numbers) => {
    const fields = {
      ...JSON.parse(Buffer.from(encodeBroker(registration)).toString()),
      log_ends: { [topicId]: numbers },
    };
    expect(() => decodeBroker(path, Buffer.from(JSON.stringify(fields)))).toThrow(topicId);
  });

  test('fit for 50,000 partitions, and are left out when they would prevent the registration', () => {
    expect(published({ logEnds: logEndsOf(50_000) }).logEnds?.get(topicId)?.size).toBe(50_000);
    expect(published({ logEnds: logEndsOf(60_000) }).logEnds).toBeUndefined();
  });

  test('still fit when 20,000 logs are damaged', () => {
    const lost = { endOffset: 123_456_789, leaderEpoch: 12, beyondRecoveryPoint: false };
    const damaged = new Map(Array.from({ length: 20_000 }, (_, partition) => [replicaKey(topicId, partition), lost]));
    const { logEnds, damaged: listed } = published({ logEnds: logEndsOf(20_000), damaged });
    expect([logEnds?.get(topicId)?.size, listed.size]).toEqual([20_000, 2_000]);
  });
});
