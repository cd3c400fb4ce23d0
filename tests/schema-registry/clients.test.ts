import { join } from 'node:path';
import { SchemaRegistryClient } from '@naru/schema-registry';
import { startCluster } from '@naru/testing';
import { expect, test } from 'vitest';
import { ifAvailable, npmPackages, pythonPackages, Unavailable } from '../harness/installed.ts';
import { run } from '../harness/processes.ts';
import { startRegistry } from './harness.ts';
import { optionsOf, order, samples } from './samples.ts';

const drivers = join(import.meta.dirname, 'drivers');
const packages = ['@confluentinc/schemaregistry@1.10.1', '@kafkajs/confluent-schema-registry@4.1.0'];

const node = (client: string) => async () => ({
  program: process.execPath,
  argv: [join(drivers, 'node-clients.cjs'), client],
  cwd: await npmPackages('schema-registry', packages),
});

const python = async () => ({
  program: await pythonPackages('schema-registry', ['confluent-kafka[avro,json,protobuf]', 'grpcio-tools']),
  argv: [join(drivers, 'python_client.py')],
  cwd: drivers,
});

test.for([
  ['@confluentinc/schemaregistry', node('confluent')],
  ['@kafkajs/confluent-schema-registry', node('kafkajs')],
  ["Python's confluent-kafka", python],
] as const)(
  '%s exchanges records with our serdes in all formats',
  { timeout: 600_000 },
  async ([, install], { skip }) => {
    const driver = await ifAvailable(install);
    if (driver instanceof Unavailable) return skip(driver.message);
    await using cluster = await startCluster({ brokers: 1 });
    await using server = await startRegistry(cluster.bootstrapServers);
    const registry = new SchemaRegistryClient(server.url);
    const contextOf = (topic: string) => ({ topic, part: 'value' as const, headers: [] });
    const jobs = [];
    for (const sample of samples) {
      const options = await optionsOf(registry, sample);
      const bytes = await sample.serde(registry, options).serialize(order, contextOf(sample.type));
      jobs.push({
        ...sample,
        options,
        ...options,
        topic: `their-${sample.type}`,
        hex: Buffer.from(bytes).toString('hex'),
      });
    }
    const output = await run(driver.program, [...driver.argv, server.url], {
      cwd: driver.cwd,
      input: JSON.stringify(jobs),
      timeoutMs: 180_000,
    });
    expect(output.status, output.stderr).toBe(0);
    for (const [index, { serde, topic, options }] of jobs.entries()) {
      const { value, hex } = JSON.parse(output.stdout.split('\n')[index]!);
      expect(value).toEqual(order);
      expect(await serde(registry).deserialize(Buffer.from(hex, 'hex'), contextOf(topic))).toEqual(order);
      // Their spelling of the schema, which may be a descriptor, is the same version as ours.
      await serde(registry, options).serializer(topic);
      expect(await registry.versions(`${topic}-value`)).toEqual([1]);
    }
  },
);
