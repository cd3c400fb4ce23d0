import type { StreamsOptions } from '@naru/streams';

/** Options of `Streams` that replace those of a run. */
export type StreamsOverrides = Partial<StreamsOptions>;

/** The settings in which runs differ. */
export interface Variant {
  readonly hasInstanceIds: boolean;
  readonly options: StreamsOverrides;
}

/** Short, so that tasks move and transactions are aborted within a run. */
export const instanceSessionMs = 3_000;
const transactionTimeoutMs = 4_000;
const heartbeatIntervalMs = 500;

/** In a streams group the brokers set the timeouts and the number of standbys. */
export function streamsBrokerSettings({ options }: Variant): Record<string, string> {
  return {
    'group.min.session.timeout.ms': String(instanceSessionMs),
    'group.streams.min.session.timeout.ms': String(instanceSessionMs),
    'group.streams.session.timeout.ms': String(instanceSessionMs),
    'group.streams.min.heartbeat.interval.ms': String(heartbeatIntervalMs),
    'group.streams.heartbeat.interval.ms': String(heartbeatIntervalMs),
    'group.streams.initial.rebalance.delay.ms': '500',
    'group.streams.num.standby.replicas': String(options.numStandbyReplicas),
  };
}

const commonOptions: StreamsOverrides = {
  processingGuarantee: 'exactly_once_v2',
  // Infrequent commits and few batches keep a run cheap. An open transaction still has records in the logs most of the
  // time.
  commitInterval: 500,
  producer: { transactionTimeoutMs, lingerMs: 100 },
  consumer: { sessionTimeoutMs: instanceSessionMs, heartbeatIntervalMs },
  requestTimeoutMs: 3_000,
  reconnectBackoffMaxMs: 500,
  retryBackoffMaxMs: 500,
};

/** Each bit of the seed chooses one setting, so consecutive runs go through all combinations. */
export function variantOf(seed: number, overrides: StreamsOverrides = {}): Variant {
  const has = (bit: number): boolean => (seed >> bit) % 2 !== 0;
  const options: StreamsOverrides = {
    numStandbyReplicas: has(1) ? 1 : 0,
    cacheMaxBytes: has(2) ? 1_048_576 : 0,
    groupProtocol: has(3) ? 'streams' : 'classic',
    ...overrides,
  };
  // A streams group has no static members.
  return { hasInstanceIds: has(0) && options.groupProtocol === 'classic', options };
}

/** Returns the options of the named instance, excluding settings that the brokers control. */
export function instanceOptions({ hasInstanceIds, options }: Variant, name: string): StreamsOverrides {
  return {
    ...commonOptions,
    ...options,
    instanceId: hasInstanceIds ? name : undefined,
    numStandbyReplicas: options.groupProtocol === 'classic' ? options.numStandbyReplicas : undefined,
  };
}

/** Describes the settings for the summary line of a run. */
export function describeVariant({ hasInstanceIds, options }: Variant): string {
  const settings = Object.entries(options).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  return [...settings, ...(hasInstanceIds ? ['instanceId'] : [])].join(' ');
}
