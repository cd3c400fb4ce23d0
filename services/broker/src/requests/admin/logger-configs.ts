import { errorCodes, type KafkaErrorName } from '@naru/kafka-protocol';
import type { LogLevel } from '@naru/observability';
import type { broker } from '@naru/rpc';

/** The lowest level that this broker logs. It can be changed while the broker runs. */
export interface LogThreshold {
  level: LogLevel;
}

/** A broker has a single logger, with the name of Kafka's root logger. */
const rootLogger = 'root';
const loggerSource = 6;

const levels: Readonly<Record<string, LogLevel>> = {
  TRACE: 'debug',
  DEBUG: 'debug',
  INFO: 'info',
  WARN: 'warn',
  ERROR: 'error',
  FATAL: 'error',
  OFF: 'silent',
};

/** Describes the log level of this broker (KIP-412). A changed level lasts until the broker stops. */
export function describeLoggers({ level }: LogThreshold): readonly broker.ConfigEntry[] {
  const value = level === 'silent' ? 'OFF' : level.toUpperCase();
  const documentation = 'Minimum level that this broker logs until it stops. After a restart, log.level applies again.';
  return [
    { name: rootLogger, value, source: loggerSource, readOnly: false, sensitive: false, documentation, synonyms: [] },
  ];
}

export function alterLoggers(
  threshold: LogThreshold,
  { resource, set, remove }: broker.ConfigAlteration,
  validateOnly: boolean,
): broker.ConfigDescription {
  const result = (error: KafkaErrorName, errorMessage = ''): broker.ConfigDescription => {
    return { resource, errorCode: errorCodes[error], errorMessage, entries: [] };
  };
  const unknown = [...Object.keys(set), ...remove].find((name) => name !== rootLogger);
  if (unknown !== undefined) {
    return result('INVALID_CONFIG', `There is no logger '${unknown}'; a broker has one, '${rootLogger}'.`);
  }
  if (remove.length > 0) return result('INVALID_REQUEST', 'The level of the root logger can be set, not removed.');
  const value = set[rootLogger];
  if (value === undefined) return result('NONE');
  const level = levels[value.trim().toUpperCase()];
  if (level === undefined) {
    return result('INVALID_CONFIG', `'${value}' is not a log level; use one of ${Object.keys(levels).join(', ')}.`);
  }
  if (!validateOnly) threshold.level = level;
  return result('NONE');
}
