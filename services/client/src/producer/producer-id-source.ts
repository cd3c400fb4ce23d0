import { brokerMethods } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import { toAnyBroker } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type KafkaError, NetworkError, UnsupportedVersionError } from '../errors.ts';
import { errorFromCode, errorFromRpc } from '../errors-from-wire.ts';
import type { ProducerIdentity } from './partition-sequence.ts';

/** Time limit for one broker to respond. Another broker is tried afterwards. */
const attemptMs = 2_000;

/** Requests a producer id from any broker when it is first needed, and a new id when its epochs are exhausted. */
export class ProducerIdSource {
  readonly #cluster: Cluster;
  readonly #onReady: () => void;
  readonly #onRejected: (error: KafkaError) => void;
  #identity: ProducerIdentity | undefined;
  #isAsking = false;

  /** `onRejected` is called when the brokers will never return an id. */
  constructor(cluster: Cluster, onReady: () => void, onRejected: (error: KafkaError) => void) {
    this.#cluster = cluster;
    this.#onReady = onReady;
    this.#onRejected = onRejected;
  }

  /**
   * Returns an id other than `usedUp` for a new sequence. Returns undefined while the id is being requested, and calls
   * `onReady` when it arrives.
   */
  identity(usedUp?: number): ProducerIdentity | undefined {
    if (this.#identity !== undefined && this.#identity.producerId !== usedUp) return this.#identity;
    this.#identity = undefined;
    if (!this.#isAsking) {
      this.#isAsking = true;
      void this.#ask().finally(() => {
        this.#isAsking = false;
      });
    }
    return undefined;
  }

  async #ask(): Promise<void> {
    for (let attempt = 1; !this.#cluster.isClosed; attempt++) {
      try {
        this.#identity = await this.#askOnce();
        this.#cluster.problems.clear('producer id');
        this.#onReady();
        return;
      } catch (cause) {
        if (this.#cluster.isClosed) return;
        const error = errorFromRpc(cause);
        if (!error.retriable) return this.#onRejected(explained(error));
        this.#cluster.calls.passOver();
        this.#cluster.logger.debug({ err: error }, 'could not get a producer id yet');
        // An unreachable cluster is reported as a separate problem.
        const problem = error instanceof NetworkError ? undefined : `cannot get a producer id: ${error.message}`;
        this.#cluster.problems.report('producer id', () => problem);
        await sleep(this.#cluster.runtime.timers, this.#cluster.retryPauseMs(attempt, error));
      }
    }
  }

  async #askOnce(): Promise<ProducerIdentity> {
    const deadlineMs = this.#cluster.nowMs() + attemptMs;
    while (this.#cluster.metadata.image.brokers.size === 0) await this.#cluster.metadata.nextRefresh(deadlineMs);
    const request = { transactionalId: '', transactionTimeoutMs: 0, current: undefined };
    const response = await this.#cluster.calls.sendOnce(toAnyBroker, brokerMethods.initProducerId, request, deadlineMs);
    if (response.errorCode !== 0) throw errorFromCode(response.errorCode, response.errorMessage);
    return { producerId: response.producerId, epoch: response.producerEpoch };
  }
}

function explained(error: KafkaError): KafkaError {
  if (!(error instanceof UnsupportedVersionError)) return error;
  const message = 'the brokers do not support producer ids; set enable.idempotence=false to write to them';
  return new UnsupportedVersionError(message, { cause: error, broker: error.broker });
}
