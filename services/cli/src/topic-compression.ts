import { type Admin, KafkaError } from '@naru/client';
import { type Bootstrap, commandText } from './bootstrap.ts';

export const recompressionSetting = 'log.recompression.enable';
const enabling = ['--alter', '--broker-defaults', '--add-config', `${recompressionSetting}=true`];
const precondition = 'once all consumers can read the codec';
export const recompressionRemedy = `${precondition}, run kafka-configs.sh ${enabling.join(' ')}`;

export function namesCodec(compressionType: string | undefined): boolean {
  return compressionType !== undefined && compressionType.trim() !== 'producer';
}

/** Warns if one of these values of a topic's `compression.type` has no effect. Apache Kafka has no such setting. */
export async function warnOfUnusedCompression(
  admin: Admin,
  types: readonly (string | undefined)[],
  connection: Bootstrap,
): Promise<void> {
  if (!types.some(namesCodec)) return;
  const limit = { timeoutMs: 5_000 };
  const warn = (text: string): void => void process.stderr.write(`WARNING: ${text}\n`);
  const remedy = `${precondition}, run: ${commandText(['configs', ...enabling], connection)}`;
  try {
    const { brokers } = await admin.describeCluster(limit);
    const resources = brokers.map(({ id }) => ({ type: 'broker' as const, name: String(id) }));
    const entries = (await admin.describeConfigs(resources, limit).orThrow()).flatMap((one) => one.entries);
    if (entries.some(({ name, value }) => name === recompressionSetting && value?.toLowerCase() === 'false'))
      warn(`compression.type has no effect while a broker has ${recompressionSetting}=false; ${remedy}`);
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    warn(
      `Naru applies compression.type only with ${recompressionSetting}=true, which could not be checked: ${error.message}`,
    );
  }
}
