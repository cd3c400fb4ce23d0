import { camelCase } from './config.ts';
import type { ConfigInput } from './definition.ts';

/** librdkafka's names for settings of Kafka's Java clients. */
export const librdkafkaNames: ReadonlyMap<string, string> = new Map([
  ['auto.commit.enable', 'enable.auto.commit'],
  ['compression.codec', 'compression.type'],
  ['fetch.message.max.bytes', 'max.partition.fetch.bytes'],
  ['fetch.wait.max.ms', 'fetch.max.wait.ms'],
  ['max.in.flight', 'max.in.flight.requests.per.connection'],
  ['message.max.bytes', 'max.request.size'],
  ['message.send.max.retries', 'retries'],
  ['message.timeout.ms', 'delivery.timeout.ms'],
  ['metadata.broker.list', 'bootstrap.servers'],
  ['queue.buffering.max.ms', 'linger.ms'],
  ['request.required.acks', 'acks'],
  ['sasl.mechanisms', 'sasl.mechanism'],
  ['sasl.oauthbearer.client.id', 'sasl.oauthbearer.client.credentials.client.id'],
  ['sasl.oauthbearer.client.secret', 'sasl.oauthbearer.client.credentials.client.secret'],
  ['ssl.ca.location', 'ssl.truststore.location'],
  ['ssl.ca.pem', 'ssl.truststore.certificates'],
  ['ssl.certificate.location', 'ssl.keystore.location'],
  ['ssl.certificate.pem', 'ssl.keystore.certificate.chain'],
  ['ssl.key.pem', 'ssl.keystore.key'],
]);

const resetPolicies: ReadonlyMap<string, string> = new Map([
  ['smallest', 'earliest'],
  ['beginning', 'earliest'],
  ['largest', 'latest'],
  ['end', 'latest'],
  ['error', 'none'],
]);

/** Converts a value that only librdkafka accepts. Returns undefined if the value selects the default. */
function kafkaValue(written: string, key: string, value: unknown): unknown {
  const text = String(value).trim();
  if (key === 'auto.offset.reset') return resetPolicies.get(text) ?? value;
  if (key === 'ssl.endpoint.identification.algorithm' && text === 'none') return '';
  if (key === 'delivery.timeout.ms' && text === '0') return 2_147_483_647;
  if (key === 'linger.ms' && /^\d+\.\d+$/.test(text) && typeof value === 'string') return Math.ceil(Number(text));
  // librdkafka lowers this limit for an idempotent producer, and producers are idempotent by default here.
  if (written === 'max.in.flight' && Number(text) > 5) return 5;
  if (key === 'compression.type' && text === 'inherit') return undefined;
  return written === 'ssl.ca.location' && text === 'probe' ? undefined : value;
}

/**
 * Replaces librdkafka's names and values by those of Kafka's Java clients. If the input has both names of a setting,
 * Java's name is used. librdkafka's name then remains in the result if its value differs, so that it can be reported.
 */
export function withKafkaNames(input: ConfigInput): ConfigInput {
  const entries = Object.entries(input).flatMap(([written, value]): [string, unknown][] => {
    const key = librdkafkaNames.get(written) ?? written;
    const preferred = key === written ? undefined : (input[key] ?? input[camelCase(key)]);
    if (preferred !== undefined) return String(preferred) === String(value) ? [] : [[written, value]];
    if (typeof value !== 'string' && typeof value !== 'number') return [[key, value]];
    const converted = kafkaValue(written, key, value);
    return converted === undefined ? [] : [[key, converted]];
  });
  return Object.fromEntries(entries);
}
