import { brokerMethods } from '@naru/rpc';
import { toBroker } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { ConfigError } from '../errors.ts';

/** Kafka's default, for brokers that do not reveal the limit. */
const defaultDeliveryLimit = 5;

/** Determines the delivery limit of a share group, and reports one that contradicts the options of the worker. */
export class DeliveryLimit {
  /** 0 before the first heartbeat. */
  value = 0;
  readonly #cluster: Cluster;
  readonly #groupId: string;
  readonly #attempts: number | undefined;

  constructor(cluster: Cluster, groupId: string, attempts: number | undefined) {
    this.#cluster = cluster;
    this.#groupId = groupId;
    this.#attempts = attempts;
  }

  /** `limit` is 0 if the heartbeat does not reveal it. Throws `ConfigError` if the first limit is too low. */
  async onHeartbeat(limit: number, coordinatorId: number): Promise<void> {
    if (this.value === 0 && limit > 0 && (this.#attempts ?? 0) > limit) {
      const allowed = `group ${this.#groupId} allows ${limit} deliveries`;
      throw new ConfigError(
        `'retry.attempts' is ${this.#attempts}, but ${allowed}: raise its share.delivery.count.limit`,
      );
    }
    this.value = limit || this.value || (await this.#limitOfBroker(coordinatorId));
  }

  /** Kafka 4.2 has only this limit. With too high an assumption, it would drop failed jobs without their letters. */
  async #limitOfBroker(brokerId: number): Promise<number> {
    const key = 'group.share.delivery.count.limit';
    const { calls, config } = this.#cluster;
    const request = { resources: [{ type: 'broker', name: String(brokerId) }] };
    const deadlineMs = this.#cluster.nowMs() + config['request.timeout.ms'];
    const response = await calls
      .send(toBroker(brokerId), brokerMethods.describeConfigs, request, { deadlineMs })
      .catch(() => undefined);
    const limit = Number(response?.results[0]?.entries.find(({ name }) => name === key)?.value);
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

  #warn(message: string): void {
    if (!this.#cluster.isClosed) this.#cluster.logger.warn({}, message);
  }
}
