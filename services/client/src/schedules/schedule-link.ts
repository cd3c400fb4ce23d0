import type { schedules, UnaryMethod } from '@naru/rpc';
import { formatAddress } from '@naru/runtime';
import type { CallOptions, Target } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type KafkaError, UnknownTopicOrPartitionError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';

/** A new topic is known to all brokers within this time. After it, a missing topic is an error. */
export const newTopicMs = 1_000;

/** Calls the brokers that coordinate the scheduled records of topics. Any other broker names the right one. */
export class ScheduleLink {
  readonly #cluster: Cluster;
  readonly #coordinators = new Map<string, number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** `probe` is a request that may be repeated. It asks other brokers for the coordinator of an overdue call. */
  async call<Request extends { readonly topic: string }, Response extends schedules.ClearScheduleLossesResponse>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    options: CallOptions<Response>,
    probe: Request = request,
  ): Promise<Response> {
    const cluster = this.#cluster;
    const { topic } = request;
    const errorOf = ({ errorCode, errorMessage }: Response): KafkaError | undefined =>
      errorCode === 0 ? undefined : errorFromCode(errorCode, errorMessage, { topic });
    const target: Target = ({ brokers }) => {
      const known = brokers.get(this.#coordinators.get(topic) ?? -1);
      if (known !== undefined || brokers.size === 0) return known;
      const trusted = [...brokers.values()].filter((one) => !cluster.connections.linkTo(one).isSuspect);
      const choice = trusted.length > 0 ? trusted : [...brokers.values()];
      const any = choice[cluster.runtime.random.nextInt(choice.length)];
      this.#coordinators.set(topic, any?.id ?? -1);
      return any;
    };
    let redirectsCount = 0;
    let missingSinceMs: number | undefined;
    const check = (response: Response): KafkaError | undefined => {
      const error = errorOf(response);
      if (error === undefined) return undefined;
      // A broker that is cut off from the others does not learn of its successor.
      this.#coordinators.set(topic, response.coordinatorId ?? -1);
      if (response.coordinatorId !== undefined) return redirectsCount++ === 0 ? undefined : error;
      redirectsCount = 0;
      if (!(error instanceof UnknownTopicOrPartitionError)) return error;
      missingSinceMs ??= cluster.nowMs();
      return cluster.nowMs() - missingSinceMs < newTopicMs ? error : undefined;
    };
    const hasMoved = async (brokerId: number): Promise<boolean> => {
      const brokers = [...cluster.metadata.image.brokers.values()];
      if (brokers.every(({ id }) => id === brokerId)) return false;
      const { response, address } = await cluster.connections.askAny(method, probe);
      // A bootstrap address does not reveal its broker, so another address is asked next time.
      const responder = brokers.find((one) => formatAddress(one) === formatAddress(address));
      if (responder === undefined) cluster.connections.linkTo(address).isSuspect = true;
      const coordinatorId = response.errorCode === 0 ? responder?.id : response.coordinatorId;
      if (coordinatorId !== undefined) this.#coordinators.set(topic, coordinatorId);
      return (coordinatorId ?? brokerId) !== brokerId;
    };
    // The first redirection is followed without a pause.
    for (;;) {
      const response = await cluster.calls.send(target, method, request, { ...options, check, hasMoved });
      const error = errorOf(response);
      if (error === undefined) return response;
      if (response.coordinatorId === undefined) throw error;
    }
  }
}
