import type { TurnScheduler } from '@naru/runtime';
import { respondsToRepeats } from '../../requests/client-apis.ts';
import { entriesOf, removeRepeats, repeatsMax } from '../../requests/limits/request-lists.ts';
import type { ResponseMemory } from '../../requests/limits/response-memory.ts';

export interface ClientLimitsOptions {
  readonly scheduler: TurnScheduler;
  readonly responses: ResponseMemory;
  /** `request.max.entries`. */
  readonly entriesMax: number;
  /** The number of topics and partitions in the cluster. */
  readonly clusterEntries: () => number;
  /** Logs that a gRPC connection was closed. */
  readonly onClosed: (remoteHost: string, reason: string) => void;
}

/** Prevents client requests in either protocol from monopolizing the event loop or exhausting memory (row 75). */
export class ClientLimits {
  readonly scheduler: TurnScheduler;
  readonly responses: ResponseMemory;
  readonly onClosed: ClientLimitsOptions['onClosed'];
  readonly #options: ClientLimitsOptions;

  constructor(options: ClientLimitsOptions) {
    this.scheduler = options.scheduler;
    this.responses = options.responses;
    this.onClosed = options.onClosed;
    this.#options = options;
  }

  /** Returns an error message if `count` is too large. A client may always list everything that exists. */
  entriesProblem(api: string, count: number): string | undefined {
    const { entriesMax, clusterEntries } = this.#options;
    if (count <= entriesMax || count <= 2 * clusterEntries()) return undefined;
    return `${api} lists more than request.max.entries (${entriesMax}) entries; split the request`;
  }

  /**
   * Returns an error message if the request must be rejected. Kafka clients look up results by name, so their excess
   * duplicates are removed. gRPC clients match results by position, so their request is rejected instead.
   */
  check(api: string, request: object, repeats: 'remove' | 'refuse'): string | undefined {
    const count = entriesOf(request);
    const problem = this.entriesProblem(api, count);
    if (problem !== undefined || count <= repeatsMax || !respondsToRepeats(api)) return problem;
    if (removeRepeats(request) === 0 || repeats === 'remove') return undefined;
    return `${api} names the same item more than ${repeatsMax} times; remove the repeated entries`;
  }
}

/** Heartbeats never wait for other requests: a member whose heartbeat is late is removed from its group. */
export function isHeartbeat(api: string): boolean {
  return api.endsWith('Heartbeat');
}

/** The heartbeat with which a member joins is expensive and has no session to lose, so it waits like other requests. */
export function isJoin(api: string, request: object): boolean {
  return isHeartbeat(api) && 'memberEpoch' in request && request.memberEpoch === 0;
}
