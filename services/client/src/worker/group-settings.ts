// Apache Kafka, and Naru before 0.10.0 over Kafka's protocol, let a share group skip the waiting jobs and run those of
// aborted transactions. Only the group's settings can prevent that, and each leader applies the ones that it knows.

import { type broker, brokerMethods } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import { toBroker } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { WorkerConfig } from '../config.ts';
import { ConfigError, type KafkaError, TimeoutError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';

const resetKey = 'share.auto.offset.reset';
const isolationKey = 'share.isolation.level';
const risks: Readonly<Record<string, string>> = {
  [resetKey]: 'skip the jobs that are already waiting',
  [isolationKey]: 'run the jobs of aborted transactions',
};
/** Kafka's `ConfigSource` of a value that is set on the group. */
const groupSource = 8;
/** The usual time within which all brokers apply a changed setting. */
const spreadMs = 250;

type Settings = Record<string, string>;

/** The error of a worker that has `read_committed` as an explicit setting, if its group delivers other records. */
export function uncommittedError(config: WorkerConfig): ConfigError {
  const conflict = `'isolation.level' is read_committed, but group ${config['group.id']} delivers the jobs of aborted transactions`;
  return new ConfigError(`${conflict}: set its ${isolationKey} to read_committed, or remove 'isolation.level'`);
}

/** Makes a group safe at its leaders, without changing what is set on the group. */
export class GroupSettings {
  readonly #cluster: Cluster;
  readonly #config: WorkerConfig;
  readonly #resource: broker.ConfigResource;
  readonly #safe: Settings = { [resetKey]: 'earliest' };

  constructor(cluster: Cluster, config: WorkerConfig) {
    this.#cluster = cluster;
    this.#config = config;
    this.#resource = { type: 'group', name: config['group.id'] };
    if (config['isolation.level'] === 'read_committed') this.#safe[isolationKey] = 'read_committed';
  }

  /** Resolves when the worker may fetch from this broker. Throws `ConfigError` if a retry would not help. */
  async secureAt(brokerId: number): Promise<void> {
    const cluster = this.#cluster;
    const deadlineMs = cluster.nowMs() + cluster.config['request.timeout.ms'];
    let set = await this.#missing(brokerId, deadlineMs);
    for (let round = 0; Object.keys(set).length > 0; round++) {
      if (cluster.nowMs() >= deadlineMs) {
        throw new TimeoutError(`broker ${brokerId} has not learned the settings of group ${this.#resource.name}`);
      }
      // The first round only waits, because the broker may not know yet what an administrator has just set.
      if (round === 1) await this.#alter(set, brokerId, deadlineMs);
      await sleep(cluster.runtime.timers, spreadMs, cluster.closing);
      set = await this.#missing(brokerId, deadlineMs);
    }
  }

  /** Returns the safe values of the settings in which an unsafe default applies. */
  async #missing(brokerId: number, deadlineMs: number): Promise<Settings> {
    const { calls } = this.#cluster;
    const [target, request] = [toBroker(brokerId), { resources: [this.#resource] }];
    const { results } = await calls.send(target, brokerMethods.describeConfigs, request, { deadlineMs });
    const entries = results[0]?.entries.filter(({ name }) => name in this.#safe) ?? [];
    if (entries.length < Object.keys(this.#safe).length) {
      if ((await calls.apiVersions(target, deadlineMs)).hasSafeShareDefaults) return {};
      const fix = `allow DescribeConfigs and AlterConfigs on the group, or set ${textOf(this.#safe)} on it and pass`;
      const accept = "checkGroupSettings: false to the worker, which accepts the group's settings, even unsafe ones";
      throw this.#refusal(this.#safe, 'read', errorOf(results[0]), `${fix} ${accept}`);
    }
    const set: Settings = {};
    for (const { name, value, source } of entries) {
      const safe = this.#safe[name] as string;
      if (value.trim() === safe) continue;
      if (source !== groupSource) set[name] = safe;
      else if (name === isolationKey && this.#config.insistsOnCommitted) throw uncommittedError(this.#config);
    }
    return set;
  }

  async #alter(set: Settings, brokerId: number, deadlineMs: number): Promise<void> {
    const request = { resources: [{ resource: this.#resource, set, remove: [] }], validateOnly: false };
    const { calls, logger } = this.#cluster;
    const { results } = await calls.send(toBroker(brokerId), brokerMethods.alterConfigs, request, { deadlineMs });
    const error = errorOf(results[0]);
    if (error === undefined) return logger.info(set, `the worker has changed the settings of its group`);
    const command = `kafka-configs.sh --alter --group ${this.#resource.name} --add-config ${textOf(set)}`;
    const accept = "to accept the broker's defaults, pass checkGroupSettings: false to the worker";
    throw this.#refusal(set, 'change', error, `allow AlterConfigs on the group, or run ${command}; ${accept}`);
  }

  #refusal(settings: Settings, verb: string, cause: KafkaError | undefined, fix: string): KafkaError {
    if (cause?.retriable) return cause;
    const effects = Object.keys(settings).map((name) => risks[name]);
    const problem = `group ${this.#resource.name} may ${effects.join(' and ')}, and the worker cannot ${verb} its settings`;
    return new ConfigError(`${problem} (${cause?.message ?? 'the broker omits them'}): ${fix}`, { cause });
  }
}

function errorOf(result: broker.ConfigDescription | undefined): KafkaError | undefined {
  return result?.errorCode ? errorFromCode(result.errorCode, result.errorMessage) : undefined;
}

function textOf(settings: Settings): string {
  return Object.entries(settings)
    .map(([name, value]) => `${name}=${value}`)
    .join(',');
}
