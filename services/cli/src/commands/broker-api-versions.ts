import type { ApiVersionRange } from '@naru/client';
import { apis } from '@naru/kafka-protocol';
import type { Command } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { parseFlags } from '../flags.ts';

export const command: Command<typeof bootstrapFlags> = {
  name: 'broker-api-versions',
  summary: "Prints the versions of Kafka's APIs that each broker supports.",
  usage: 'kafka-broker-api-versions.sh --bootstrap-server <host:port>',
  flags: bootstrapFlags,
  run: (argv) =>
    withClient(parseFlags(bootstrapFlags, argv).values, {}, async (client) => {
      const admin = client.admin();
      const { brokers } = await admin.describeCluster();
      const results = await Promise.allSettled(brokers.map(({ id }) => admin.describeApiVersions(id)));
      for (const [i, result] of results.entries()) {
        const { id, host, port, rack } = brokers[i] as (typeof brokers)[number];
        const text = result.status === 'fulfilled' ? listOf(result.value) : `ERROR: ${result.reason.message}`;
        process.stdout.write(`${host}:${port} (id: ${id} rack: ${rack ?? 'null'} isFenced: false) -> ${text}\n`);
      }
      return results.every(({ status }) => status === 'fulfilled') ? 0 : 1;
    }),
};

/** Lists the APIs that the broker or this tool knows, in the format of Kafka's tool. */
function listOf(offered: readonly ApiVersionRange[]): string {
  const known = Object.values(apis);
  const keys = [...new Set([...known.map(({ key }) => key), ...offered.map(({ apiKey }) => apiKey)])];
  const lines = keys
    .sort((a, b) => a - b)
    .map((key) => {
      const api = known.find((one) => one.key === key);
      const range = offered.find(({ apiKey }) => apiKey === key);
      const label = `\t${api?.name ?? 'UNKNOWN'}(${key}): `;
      if (range === undefined) return `${label}UNSUPPORTED`;
      const { minVersion, maxVersion } = range;
      const versions = minVersion === maxVersion ? `${minVersion}` : `${minVersion} to ${maxVersion}`;
      if (api === undefined) return `${label}${versions}`;
      if (api.versions.max < minVersion) return `${label}${versions} [unusable: node too new]`;
      if (api.versions.min > maxVersion) return `${label}${versions} [unusable: node too old]`;
      return `${label}${versions} [usable: ${Math.min(maxVersion, api.versions.max)}]`;
    });
  return `(\n${lines.join(',\n')}\n)`;
}
