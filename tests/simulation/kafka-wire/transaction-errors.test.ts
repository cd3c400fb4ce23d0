import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { brokerSettings, linesOf, observe, parseTable } from '../../conformance/transactions/error-codes/table.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

function read(name: string) {
  return parseTable(
    readFileSync(new URL(`../../conformance/transactions/error-codes/${name}`, import.meta.url), 'utf8'),
  );
}

test('transaction requests receive the error codes of Apache Kafka, except for the listed differences', async () => {
  const cluster = await SimulatedCluster.start({ seed: 7, brokers: 3, coordinators: 1, brokerConfig: brokerSettings });
  const observed = await cluster.sim.complete(
    observe({
      runtime: cluster.client.runtime,
      addressOf: (id) => cluster.addressOf(id),
      kill: (id) => cluster.crashBroker(id),
    }),
    1_000_000,
  );
  const kafka = read('kafka.txt');
  expect([...observed.keys()].sort(), 'record.ts must record each new situation').toEqual([...kafka.keys()].sort());
  const differing = new Map([...observed].filter(([key, code]) => code !== kafka.get(key)));
  expect(linesOf(differing).sort()).toEqual(linesOf(read('differences.txt')).sort());
  expect(cluster.failures).toEqual([]);
}, 120_000);
