import { type Admin, type ConfigEntry, InvalidConfigError, type NewTopic, type TopicDescription } from '@naru/client';
import type { TaskContext } from '../../api/connector.ts';
import { RetriableError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { existingTopics, type Flow, type TopicPair, waitMsMax } from './flow.ts';
import { manual } from './problems.ts';
import { keepsLess, retentionSettings } from './retention.ts';
import { matcher, patterns, replicas } from './settings.ts';

export const topicSyncSettings = {
  'replication.factor': { ...replicas, doc: "The replication factor of new topics, or -1 for the brokers' default." },
  'config.properties.exclude': {
    ...patterns,
    default: [
      '.*\\.replication\\.throttled\\.replicas',
      'message\\.timestamp\\.(type|before\\.max\\.ms|difference\\.max\\.ms)',
      'min\\.insync\\.replicas',
      'unclean\\.leader\\.election\\.enable',
    ],
    doc: 'The topic settings that are not copied.',
  },
  'use.defaults.from': {
    type: 'string',
    oneOf: ['source', 'target'],
    doc: "The cluster whose defaults apply to a copy. If unset, the target's apply unless they would keep fewer records.",
  },
} as const satisfies PluginSettings;

type Context = TaskContext<PluginConfig<typeof topicSyncSettings>>;

/** Kafka reports even the values of broker settings such as `log.retention.hours` as defaults. */
const limits = [
  ...retentionSettings,
  'segment.ms',
  'segment.bytes',
  'max.message.bytes',
  'message.timestamp.after.max.ms',
];

/** A request must create its topics within one timeout. */
const topicsAtOnce = 32;

/** Gives the target the topics, partitions and settings of the source. Several tasks may do so at the same time. */
export class TopicSync {
  readonly #flow: Flow;
  readonly #context: Context;
  readonly #isCopied: (setting: string) => boolean;

  constructor(flow: Flow, context: Context) {
    this.#flow = flow;
    this.#context = context;
    this.#isCopied = matcher(['.*'], context.config['config.properties.exclude']);
  }

  /** Creates the missing topics and partitions, and waits until the brokers know them. */
  async create(topics: readonly TopicDescription[]): Promise<Iterable<TopicPair>> {
    const { clock } = this.#context;
    for (let deadlineMs = Number.POSITIVE_INFINITY; ; await clock.sleep(100)) {
      const pairs = await this.#flow.pairs(topics);
      const incomplete = topics.filter(({ name, partitions }) => pairs.get(name)?.partitions !== partitions.length);
      if (incomplete.length === 0) return pairs.values();
      if (clock.monotonicMs() > deadlineMs)
        throw new RetriableError(`the brokers do not list the copy of ${incomplete[0]?.name} with all its partitions`);
      for (const { name, partitions } of incomplete)
        if (pairs.has(name)) await this.#addPartitions(name, partitions.length);
      const missing = incomplete.filter(({ name }) => !pairs.has(name));
      while (missing.length > 0) await this.#createTopics(missing.splice(0, topicsAtOnce));
      deadlineMs = Math.min(deadlineMs, clock.monotonicMs() + waitMsMax);
    }
  }

  /**
   * Copies the changed settings one by one, so that a refused setting does not hold back the others. With the scope
   * `limits`, it only raises the limits of the target that would lose records and that no operator has chosen.
   */
  async copySettings(topics: readonly string[], scope: 'all' | 'limits'): Promise<void> {
    const { source, target } = this.#flow;
    const names = topics.map((topic) => this.#flow.targetName(topic));
    const copies = await settingsOf(target, names);
    for (const [topic, entries] of await settingsOf(source, topics)) {
      const resource = { type: 'topic', name: this.#flow.targetName(topic) } as const;
      const wanted = this.#wanted(entries);
      for (const entry of entries.filter(({ name }) => this.#isCopied(name))) {
        const [name, original] = [entry.name, copiedValue(entry)];
        const current = copies.get(resource.name)?.find((one) => one.name === name);
        const override = current?.source === 'dynamic-topic' ? current.value : undefined;
        const isLimit = limits.includes(name) && this.#context.config['use.defaults.from'] !== 'target';
        const byDefault = current && defaultOf(current);
        const isLower =
          byDefault === undefined ? override !== undefined : keepsLess(name, byDefault, original ?? byDefault);
        const isRaised = isLimit && isLower;
        const hasSourceSize = override === entry.value && override !== original;
        if (scope === 'limits' && !hasSourceSize && (override !== undefined || !isRaised)) continue;
        const value = wanted[name] ?? (isRaised ? original : undefined);
        if (value === override) continue;
        const change = value === undefined ? { remove: [name] } : { set: { [name]: value } };
        await this.#accepts(resource.name, name, target.incrementalAlterConfigs([{ resource, ...change }]).orThrow());
      }
    }
  }

  /** A topic has its settings from the start. Otherwise the default retention could delete copied records. */
  async #createTopics(topics: readonly TopicDescription[]): Promise<void> {
    const { config, log } = this.#context;
    const settings = await settingsOf(
      this.#flow.source,
      topics.map(({ name }) => name),
    );
    const copies = topics.map(({ name, partitions }) => ({
      name: this.#flow.targetName(name),
      partitions: partitions.length,
      replicationFactor: config['replication.factor'],
      configs: this.#wanted(settings.get(name) ?? []),
    }));
    const outcomes = await this.#flow.target.createTopics(copies, { ifNotExists: true }).settled();
    const failures: Error[] = [];
    for (const [i, copy] of copies.entries()) {
      const error = outcomes[i]?.error;
      if (error instanceof InvalidConfigError) await this.#createWithoutRefused(copy);
      else if (error !== undefined) {
        failures.push(error);
        continue;
      }
      const entries = settings.get(topics[i]?.name as string) ?? [];
      const excluded = entries.filter((one) => one.source === 'dynamic-topic' && !this.#isCopied(one.name));
      const excludedSettings = Object.fromEntries(excluded.map((one) => [one.name, one.value]));
      log.info({ topic: copy.name, partitions: copy.partitions, excludedSettings }, 'created the copy of a topic');
    }
    if (failures.length > 0) throw failures[0];
  }

  async #createWithoutRefused(copy: NewTopic & { readonly configs: Record<string, string> }): Promise<void> {
    const create = (configs: Record<string, string>, validateOnly = false): Promise<unknown> =>
      this.#flow.target.createTopics([{ ...copy, configs }], { ifNotExists: true, validateOnly }).orThrow();
    const accepted: Record<string, string> = {};
    for (const [key, value] of Object.entries(copy.configs))
      if (await this.#accepts(copy.name, key, create({ [key]: value }, true))) accepted[key] = value;
    await create(accepted);
  }

  async #addPartitions(topic: string, count: number): Promise<void> {
    const [outcome] = await this.#flow.target
      .createPartitions([{ topic: this.#flow.targetName(topic), count }])
      .settled();
    if (outcome?.error === undefined) return;
    // Another task may have been faster.
    const copies = await existingTopics(this.#flow.target, [outcome.name]);
    if ((copies.get(outcome.name)?.partitions.length ?? 0) < count) throw outcome.error;
  }

  #wanted(entries: readonly ConfigEntry[]): Record<string, string> {
    const copiesDefaults = this.#context.config['use.defaults.from'] === 'source';
    const copied = entries.filter(
      ({ name, source }) => this.#isCopied(name) && (copiesDefaults || source !== 'default'),
    );
    const values = copied.map((entry) => [entry.name, copiedValue(entry)]);
    return Object.fromEntries(values.filter(([, value]) => value !== undefined));
  }

  async #accepts(topic: string, setting: string, request: Promise<unknown>): Promise<boolean> {
    try {
      await request;
      return true;
    } catch (error) {
      if (!(error instanceof InvalidConfigError)) throw error;
      this.#context.warnings?.reportGap({
        id: 'setting',
        message: 'the target refuses a topic setting, so the copy lacks it',
        place: `${setting} of ${topic} (${error.message})`,
        steps: [manual('if the copy does not need the setting, add it to config.properties.exclude')],
      });
      return false;
    }
  }
}

/** A copy can be larger than its source, so the same `retention.bytes` would delete records that the source has. */
function copiedValue({ name, value }: ConfigEntry): string | undefined {
  return name === 'retention.bytes' ? '-1' : value;
}

/** Returns the value without the override of the topic, if the broker reports it in the same unit. */
function defaultOf({ source, value, synonyms: [, next] }: ConfigEntry): string | undefined {
  if (source !== 'dynamic-topic') return value;
  return next && !/(hours|minutes)$/.test(next.name) ? next.value : undefined;
}

export async function settingsOf(
  admin: Admin,
  topics: readonly string[],
): Promise<Map<string, readonly ConfigEntry[]>> {
  if (topics.length === 0) return new Map();
  const described = await admin.describeConfigs(topics.map((name) => ({ type: 'topic' as const, name }))).orThrow();
  return new Map(described.map(({ resource, entries }) => [resource.name, entries]));
}
