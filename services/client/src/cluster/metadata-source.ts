import { type broker, brokerMethods } from '@naru/rpc';
import type { Timer } from '@naru/runtime';
import { NetworkError } from '../errors.ts';
import type { BrokerConnections, Responded } from './broker-connections.ts';
import type { ClusterContext } from './cluster-context.ts';

type Response = broker.MetadataResponse;

/**
 * What a client does with the metadata of an isolated broker when no other broker responds.
 *
 * - refuse: the call fails.
 * - read: a consumer finds the records that the broker still has.
 * - inspect: a tool that examines a broken cluster uses it for all calls.
 */
export type OnIsolation = 'refuse' | 'read' | 'inspect';

/** For this time after no other broker has responded, the client does not wait for them again. */
const strandedMs = 30_000;
/** A tool waits this long for the other brokers. */
const inspectionWaitMs = 1_500;

const objection = "it may have missed changes, because it is cut off from the cluster; run 'naru doctor'";

/** Fetches metadata from any broker. One that may have missed changes names the others, which are preferred. */
export class MetadataSource {
  readonly #context: ClusterContext;
  readonly #connections: BrokerConnections;
  readonly #onIsolation: OnIsolation;
  #strandedUntilMs = 0;

  constructor(context: ClusterContext, connections: BrokerConnections, onIsolation: OnIsolation) {
    this.#context = context;
    this.#connections = connections;
    this.#onIsolation = onIsolation;
  }

  /** `isForRouting` is set if the response only leads to partitions, so that no decision depends on what it lacks. */
  fetch(request: broker.MetadataRequest, deadlineMs?: number, isForRouting = false): Promise<Response> {
    const inspects = this.#onIsolation === 'inspect';
    const acceptsIsolated = inspects || (isForRouting && this.#onIsolation === 'read');
    let resolveEarly: (response: Response) => void;
    const early = new Promise<Response>((resolve) => {
      resolveEarly = resolve;
    });
    let lastResort: Responded<Response> | undefined;
    let hasNewBrokers = false;
    let timer: Timer | undefined;
    const objectTo = ({ response, address }: Responded<Response>): string | undefined => {
      if (!response.mayBeOutdated) return undefined;
      if (this.#connections.refer(response.brokers)) hasNewBrokers = true;
      if (response.isIsolated && !acceptsIsolated) return objection;
      // That a topic is missing is not known.
      const topics = response.topics.filter(({ errorCode }) => errorCode === 0 || inspects || !response.isIsolated);
      const used = { ...response, topics };
      lastResort = { response: used, address };
      if (this.#context.nowMs() < this.#strandedUntilMs) resolveEarly(used);
      else if (inspects) timer ??= this.#context.runtime.timers.after(inspectionWaitMs, () => resolveEarly(used));
      return objection;
    };
    const ask = async (): Promise<Response> => {
      const sent = { ...request, acceptsOutdated: true, ...(inspects && { inspects }) };
      try {
        const { response } = await this.#connections.askAny(brokerMethods.metadata, sent, deadlineMs, objectTo);
        this.#strandedUntilMs = 0;
        return response;
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        if (hasNewBrokers) {
          hasNewBrokers = false;
          return ask();
        }
        if (lastResort === undefined) throw error;
        this.#strandedUntilMs = this.#context.nowMs() + strandedMs;
        this.#connections.linkTo(lastResort.address).confirm();
        return lastResort.response;
      }
    };
    return Promise.race([early, ask()]).finally(() => timer?.cancel());
  }
}
