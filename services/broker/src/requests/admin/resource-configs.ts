import { type ConfigDefinition, defineConfig, type Settings } from '@naru/config';
import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { configProblem } from '../../controller/core/topic-config-change.ts';
import type { ConfigOverrides } from '../../metadata/metadata-image.ts';
import { groupBoundsError, groupConfigDefinition } from './group-configs.ts';

type BrokerValues = Readonly<Record<string, unknown>>;

/** A type of resource, other than topic and broker, that has settings. */
interface ResourceKind {
  readonly definition: ConfigDefinition<Settings>;
  /** Kafka's ConfigSource of an override. */
  readonly source: number;
  readonly errorIn: (set: ConfigOverrides, values: BrokerValues) => string | undefined;
}

const clientAttributes = [
  'client_instance_id',
  'client_id',
  'client_software_name',
  'client_software_version',
  'client_source_address',
  'client_source_port',
];

const noTelemetry = 'brokers do not collect the metrics of clients';

/** The metrics that clients should report (KIP-714). */
const clientMetricsDefinition = defineConfig({
  'interval.ms': {
    type: 'int',
    default: 300_000,
    min: 100,
    max: 3_600_000,
    withoutEffect: noTelemetry,
    doc: 'Interval between two reports, in milliseconds.',
  },
  metrics: { type: 'list', default: [], withoutEffect: noTelemetry, doc: 'Prefixes of metric names.' },
  match: {
    type: 'list',
    default: [],
    refuse: (items) =>
      items.every((item) => clientAttributes.includes(item.split('=', 1)[0]?.trim() ?? '') && item.includes('='))
        ? undefined
        : `it must be attribute=pattern, with one of the attributes ${clientAttributes.join(', ')}`,
    withoutEffect: noTelemetry,
    doc: 'Selects the clients that report metrics.',
  },
});

const kinds: Readonly<Record<string, ResourceKind>> = {
  group: {
    definition: groupConfigDefinition,
    source: 8,
    errorIn: groupBoundsError,
  },
  'client-metrics': {
    definition: clientMetricsDefinition,
    source: 7,
    errorIn: () => undefined,
  },
};

export function hasOwnConfig(type: string): boolean {
  return Object.hasOwn(kinds, type);
}

/** The type of the resource must satisfy `hasOwnConfig`. */
export function resourceKindOf({ type }: broker.ConfigResource): ResourceKind {
  return kinds[type] as ResourceKind;
}

export function resourceSettingsOf(type: string): Settings | undefined {
  return hasOwnConfig(type) ? kinds[type]?.definition.settings : undefined;
}

/** Key of a resource's settings in `MetadataImage.resourceConfigs`. */
export function resourceKey({ type, name }: broker.ConfigResource): string {
  return `${type}:${name}`;
}

export function missingNameMessage(type: string): string {
  return `Resource type '${type}' needs a name: it has no common settings.`;
}

export interface ResourceConfigError {
  readonly error: KafkaErrorName;
  readonly message: string;
}

/** Checks new settings of a resource, with this broker's limits. */
export function resourceConfigError(
  { type, name }: broker.ConfigResource,
  set: ConfigOverrides,
  brokerValues: BrokerValues,
): ResourceConfigError | undefined {
  const { definition, errorIn } = kinds[type] as ResourceKind;
  if (name === '') return { error: 'INVALID_REQUEST', message: missingNameMessage(type) };
  const message = configProblem(definition, set) ?? errorIn(set, brokerValues);
  return message === undefined ? undefined : { error: 'INVALID_CONFIG', message };
}
