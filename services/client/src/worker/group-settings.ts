import { brokerMethods } from '@naru/rpc';
import { toAnyBroker, toBroker } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { ConfigError } from '../errors.ts';

/** Kafka's default, for brokers that do not reveal the limit. */
const defaultDeliveryLimit = 5;

/** Determines the settings of a share group, and reports those that contradict the options of the worker. */
export class GroupSettings {
  /** 0 before the first heartbeat. */
  deliveryLimit = 0;
  readonly #cluster: Cluster;
  readonly #groupId: string;
  readonly #attempts: number | undefined;
  #hasCheckedIsolation = false;

  constructor(cluster: Cluster, groupId: string, attempts: number | undefined) {
    this.#cluster = cluster;
    this.#groupId = groupId;
    this.#attempts = attempts;
  }

  /** `limit` is 0 if the heartbeat does not reveal it. Throws `ConfigError` if the first limit is too low. */
  async onHeartbeat(limit: number, coordinatorId: number): Promise<void> {
    if (this.deliveryLimit === 0 && limit > 0 && (this.#attempts ?? 0) > limit) {
      const allowed = `group ${this.#groupId} allows ${limit} deliveries`;
      throw new ConfigError(
        `'retry.attempts' is ${this.#attempts}, but ${allowed}: raise its share.delivery.count.limit`,
      );
    }
    this.deliveryLimit = limit || this.deliveryLimit || (await this.#limitOfBroker(coordinatorId));
  }

  /** Called when a leader has not confirmed the `read_committed` that the worker has asked for. Warns once. */
  async checkIsolation(): Promise<void> {
    if (this.#hasCheckedIsolation) return;
    this.#hasCheckedIsolation = true;
    const level = await this.#read('group', this.#groupId, 'share.isolation.level');
    if (level === 'read_committed') return;
    const effect = `group ${this.#groupId} ${level ? 'delivers' : 'may deliver'} the jobs of aborted transactions`;
    this.#warn(`'isolation.level' is read_committed, but ${effect}: set its share.isolation.level to read_committed`);
  }

  /** Kafka 4.2 has only this limit. With too high an assumption, it would drop failed jobs without their letters. */
  async #limitOfBroker(brokerId: number): Promise<number> {
    const key = 'group.share.delivery.count.limit';
    const limit = Number(await this.#read('broker', String(brokerId), key));
    if (!(limit > 0)) {
      const effect = `the worker assumes ${defaultDeliveryLimit}, and a lower limit drops jobs without their letters`;
      const fix = 'allow DescribeConfigs on the group or, for Kafka 4.2, on the cluster';
      this.#warn(`the delivery limit of group ${this.#groupId} cannot be read, so ${effect}: ${fix}`);
      return defaultDeliveryLimit;
    }
    if ((this.#attempts ?? 0) > limit) {
      this.#warn(`'retry.attempts' is ${this.#attempts}, but jobs get only ${limit}: raise the brokers' ${key}`);
    }
    return limit;
  }

  /** Returns undefined if the broker lacks the setting, refuses the request or does not respond. */
  async #read(type: 'group' | 'broker', name: string, key: string): Promise<string | undefined> {
    const cluster = this.#cluster;
    const route = type === 'broker' ? toBroker(Number(name)) : toAnyBroker;
    const deadlineMs = cluster.nowMs() + cluster.config['request.timeout.ms'];
    const response = await cluster.calls
      .send(route, brokerMethods.describeConfigs, { resources: [{ type, name }] }, { deadlineMs })
      .catch(() => undefined);
    return response?.results[0]?.entries.find((entry) => entry.name === key)?.value;
  }

  #warn(message: string): void {
    if (!this.#cluster.isClosed) this.#cluster.logger.warn({}, message);
  }
}
