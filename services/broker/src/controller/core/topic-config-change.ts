import { type ConfigDefinition, ConfigError, joinProblems, ProblemCollector, type Settings } from '@naru/config';
import type { WriteOperation } from '@naru/coordinator-client';
import type { ConfigOverrides, TopicImage } from '../../metadata/metadata-image.ts';
import { encodePartitionState } from '../../metadata/partition-state-codec.ts';
import { configValueLengthMax, encodeConfig } from '../../metadata/znode-codecs.ts';
import { paths } from '../../metadata/znode-paths.ts';
import { type ClusterView, decidePartition } from './leader-election.ts';
import { controllerCheck } from './planner.ts';
import { type Refusal, refuse } from './refusal.ts';
import { tieringProblem } from './tiering-change.ts';
import { isInternalTopic } from './topic-name.ts';
import type { TopicRules } from './topic-spec.ts';

/** A change of overrides: `remove` is applied first, then `set`. */
export interface ConfigChange {
  readonly set: ConfigOverrides;
  readonly remove: readonly string[];
}

/**
 * Changes a topic's overrides. A lower `min.insync.replicas` may allow the ISR of a partition to acknowledge records
 * that the members of the ELR do not have, so the same multi clears the ELR of such a partition.
 */
export function planAlterTopicConfig(
  view: ClusterView,
  topic: TopicImage,
  change: ConfigChange,
  rules: Pick<TopicRules, 'guard' | 'topicConfig' | 'topicDefaults'>,
): { readonly ok: true; readonly multis: readonly (readonly WriteOperation[])[] } | Refusal {
  const problem = configProblem(rules.topicConfig, change.set);
  if (problem !== undefined) return refuse('INVALID_CONFIG', problem);
  // Removing an override that does not exist is not an error, even for unknown keys, because Kafka's tools remove
  // throttles that were never set.
  const twice = change.remove.find((name) => change.set.has(name));
  if (twice !== undefined) return refuse('INVALID_REQUEST', `configuration key '${twice}' is both set and removed`);
  const config = changedConfig(topic.config, change);
  if (isInternalTopic(topic.name) && mayExpire(config) && !keepsRetention(topic.config, config)) {
    const fix = 'Keep cleanup.policy=compact, and lower segment.ms to free space sooner.';
    return refuse('INVALID_CONFIG', `Retention would erase the state that the brokers keep in '${topic.name}'. ${fix}`);
  }
  const conflict = tieringProblem(view.image, topic.name, config, rules.topicDefaults);
  if (conflict !== undefined) return refuse('INVALID_CONFIG', conflict);
  const path = paths.topicConfig(topic.name);
  const data = encodeConfig(config);
  const write: WriteOperation =
    topic.configVersion < 0
      ? { kind: 'create', path, data }
      : { kind: 'set-data', path, data, version: topic.configVersion };
  return { ok: true, multis: [[controllerCheck(rules.guard), write, ...endedElrs(view, { ...topic, config })]] };
}

const retentionLimits = ['retention.ms', 'retention.bytes'];

/** A setting without an override has the default of each broker, which may delete records. */
function mayExpire(config: ConfigOverrides): boolean {
  const deletes = /delete/i.test(config.get('cleanup.policy') ?? 'delete');
  return deletes && !retentionLimits.every((name) => Number(config.get(name)) < 0);
}

/** An earlier release may have accepted such settings, which must not prevent unrelated changes. */
function keepsRetention(before: ConfigOverrides, after: ConfigOverrides): boolean {
  return ['cleanup.policy', ...retentionLimits].every((name) => before.get(name) === after.get(name));
}

export function changedConfig(config: ConfigOverrides, { set, remove }: ConfigChange): ConfigOverrides {
  const result = new Map(config);
  for (const name of remove) result.delete(name);
  for (const [name, value] of set) result.set(name, value);
  return result;
}

function endedElrs(view: ClusterView, topic: TopicImage): readonly WriteOperation[] {
  return [...topic.partitions.entries()].flatMap(([partition, { state, stateVersion }]): readonly WriteOperation[] => {
    if (state === undefined || state.elr.length === 0) return [];
    const after = decidePartition(view, topic, partition)?.state;
    if (after === undefined || after.elr.length > 0 || after.leaderEpoch !== state.leaderEpoch) return [];
    const path = paths.partitionState(topic.name, partition);
    return [{ kind: 'set-data', path, data: encodePartitionState(after), version: stateVersion }];
  });
}

/**
 * Bounds the work, because each problem costs an error and a search for a similar name, and a request can contain
 * thousands.
 */
const problemsMax = 20;

/** Describes the first problems of these overrides, one per line. Returns undefined if the overrides are valid. */
export function configProblem(definition: ConfigDefinition<Settings>, configs: ConfigOverrides): string | undefined {
  const collector = new ProblemCollector();
  for (const [name, value] of configs) {
    if (collector.problems.length >= problemsMax) break;
    collector.attempt(() => {
      if (!definition.has(name)) throw definition.unknownKey(name);
      if (value.length > configValueLengthMax) {
        throw new ConfigError(name, `the value of '${name}' has more than ${configValueLengthMax} characters`);
      }
      definition.parseValue(name, value);
    });
  }
  const { problems } = collector;
  return problems.length === 0 ? undefined : joinProblems(problems).message;
}
