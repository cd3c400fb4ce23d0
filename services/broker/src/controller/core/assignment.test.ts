import { SeededRandom } from '@naru/runtime/simulated';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assignReplicas } from './assignment.ts';
import type { PlacedBroker } from './crowding.ts';

const noRack = (id: number): PlacedBroker => ({ id, rack: undefined });

function assigned(...args: Parameters<typeof assignReplicas>): readonly (readonly number[])[] {
  const result = assignReplicas(...args);
  expect(result.ok).toBe(true);
  return result.ok ? result.replicas : [];
}

function counts(values: readonly number[], ids: readonly number[]): number[] {
  return ids.map((id) => values.filter((value) => value === id).length);
}

const spread = (numbers: readonly number[]): number => Math.max(...numbers) - Math.min(...numbers);

const cluster = fc.record({
  ids: fc.uniqueArray(fc.nat(100), { minLength: 1, maxLength: 12 }),
  racks: fc.integer({ min: 0, max: 4 }),
  partitions: fc.integer({ min: 1, max: 60 }),
  factor: fc.integer({ min: 1, max: 5 }),
  seed: fc.integer({ min: 1, max: 1_000_000 }),
});

describe('replica assignment', () => {
  it('rejects a replication factor above the registered brokers', () => {
    const request = { brokers: [1, 2, 3].map(noRack), partitions: 1, replicationFactor: 4 };
    expect(assignReplicas(request, new SeededRandom('1'))).toEqual({ ok: false, registered: 3 });
  });

  it('gives every partition different replicas and spreads leaders and replicas evenly', () => {
    fc.assert(
      fc.property(cluster, ({ ids, partitions, factor, seed }) => {
        fc.pre(factor <= ids.length);
        const replicas = assigned(
          { brokers: ids.map(noRack), partitions, replicationFactor: factor },
          new SeededRandom(`${seed}`),
        );
        expect(replicas).toHaveLength(partitions);
        for (const list of replicas) expect(new Set(list).size).toBe(factor);
        expect(
          spread(
            counts(
              replicas.map((list) => list[0] as number),
              ids,
            ),
          ),
        ).toBeLessThanOrEqual(1);
        // Every complete round of the ring gives each broker equally many replicas. Only the last, partial round can
        // differ.
        expect(spread(counts(replicas.flat(), ids))).toBeLessThanOrEqual(factor);
      }),
    );
  });

  it('spreads the followers of one leader over all other brokers', () => {
    const brokers = [1, 2, 3, 4, 5].map(noRack);
    const replicas = assigned({ brokers, partitions: 20, replicationFactor: 2 }, new SeededRandom('7'));
    const followers = replicas.filter((list) => list[0] === 1).map((list) => list[1]);
    expect([...followers].sort()).toEqual([2, 3, 4, 5]);
  });

  it('uses a rack twice for a partition only when it has used all of them', () => {
    fc.assert(
      fc.property(cluster, ({ ids, racks, partitions, factor, seed }) => {
        fc.pre(factor <= ids.length && racks > 0);
        const brokers = ids.map((id, index) => ({ id, rack: `rack-${index % racks}` }));
        const rackOf = new Map(brokers.map(({ id, rack }) => [id, rack]));
        const replicas = assigned({ brokers, partitions, replicationFactor: factor }, new SeededRandom(`${seed}`));
        const rackCount = new Set(rackOf.values()).size;
        for (const list of replicas) {
          expect(new Set(list).size).toBe(factor);
          expect(new Set(list.map((id) => rackOf.get(id))).size).toBe(Math.min(factor, rackCount));
        }
        expect(
          spread(
            counts(
              replicas.map((list) => list[0] as number),
              ids,
            ),
          ),
        ).toBeLessThanOrEqual(1);
      }),
    );
  });

  it('puts no two replicas on one host, and spreads them over zones', () => {
    const layout = fc.record({
      hostsPerZone: fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 4 }),
      perHost: fc.integer({ min: 1, max: 4 }),
      factor: fc.integer({ min: 1, max: 5 }),
      seed: fc.integer({ min: 1, max: 1_000_000 }),
    });
    fc.assert(
      fc.property(layout, ({ hostsPerZone, perHost, factor, seed }) => {
        const hosts = hostsPerZone.flatMap((count, zone) => {
          return Array.from({ length: count }, (_, host) => `zone-${zone}/host-${zone}-${host}`);
        });
        fc.pre(factor <= hosts.length);
        const brokers = hosts.flatMap((rack, index) => {
          return Array.from({ length: perHost }, (_, turn) => ({ id: index + 1 + 100 * turn, rack }));
        });
        const rackOf = new Map(brokers.map(({ id, rack }) => [id, rack]));
        const request = { brokers, partitions: 2 * brokers.length, replicationFactor: factor };
        const replicas = assigned(request, new SeededRandom(`${seed}`));
        for (const racks of replicas.map((list) => list.map((id) => rackOf.get(id) as string))) {
          expect(new Set(racks).size).toBe(factor);
          const zones = new Set(racks.map((rack) => rack.split('/')[0]));
          expect(zones.size).toBe(Math.min(factor, hostsPerZone.length));
        }
        const ids = brokers.map(({ id }) => id);
        const leaders = replicas.map((list) => list[0] as number);
        expect(spread(counts(leaders, ids))).toBe(0);
      }),
    );
  });

  it('ignores racks unless every broker has one', () => {
    const brokers = [{ id: 1, rack: 'a' }, { id: 2, rack: 'a' }, noRack(3)];
    const mixed = assigned({ brokers, partitions: 6, replicationFactor: 2 }, new SeededRandom('3'));
    const plain = assigned(
      { brokers: [1, 2, 3].map(noRack), partitions: 6, replicationFactor: 2 },
      new SeededRandom('3'),
    );
    expect(mixed).toEqual(plain);
  });

  it('continues the pattern for added partitions', () => {
    const brokers = [1, 2, 3].map(noRack);
    const first = assigned({ brokers, partitions: 4, replicationFactor: 2 }, new SeededRandom('5'));
    const startBroker = first[0]?.[0];
    const added = assigned(
      { brokers, partitions: 5, replicationFactor: 2, firstPartition: 4, startBroker },
      new SeededRandom('9'),
    );
    const leaders = [...first, ...added].map((list) => list[0] as number);
    expect(counts(leaders, [1, 2, 3])).toEqual([3, 3, 3]);
  });
});

it('the replicas of a partition span as many hosts as possible, with and without racks', () => {
  const hostLists = fc.array(fc.nat(4), { minLength: 3, maxLength: 12 });
  fc.assert(
    fc.property(hostLists, fc.boolean(), (hosts, hasRacks) => {
      const brokers = hosts.map((host, id) => ({ id, hostId: `${host}`, rack: hasRacks ? `${host % 2}` : undefined }));
      const result = assignReplicas({ brokers, partitions: 30, replicationFactor: 3 }, new SeededRandom('1'));
      const spans = result.ok ? result.replicas.map((ids) => new Set(ids.map((id) => hosts[id])).size) : [];
      expect(spans).toEqual(Array(30).fill(Math.min(3, new Set(hosts).size)));
    }),
    { seed: 1 },
  );
});
