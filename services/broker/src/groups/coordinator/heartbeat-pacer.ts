import { type Clock, type Timers, TurnScheduler } from '@naru/runtime';
import { smallGroup } from '../server-assigned/target-assignment.ts';
import type { ShardLookup } from './shard-lookup.ts';

interface HeartbeatPacerOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly shardFor: (groupId: string) => ShardLookup;
}

/** An estimate for a heartbeat or the encoding of its response, because work after a promise cannot be measured. */
const stepMs = 0.25;

/**
 * Members that have joined together send their heartbeats together, and one replicated write releases all responses.
 * Both are spread over turns. They have a share of their own, because a heartbeat must not wait behind other work.
 */
export class HeartbeatPacer {
  readonly #shardFor: HeartbeatPacerOptions['shardFor'];
  readonly #turns: TurnScheduler;

  constructor(options: HeartbeatPacerOptions) {
    this.#shardFor = options.shardFor;
    this.#turns = new TurnScheduler(options);
  }

  run<Result>(groupId: string, memberEpoch: number, heartbeat: () => Promise<Result>): Promise<Result> {
    const found = this.#shardFor(groupId);
    const group = found.ok ? (found.shard.find(groupId) ?? found.shard.shareGroups.get(groupId)) : undefined;
    if ((group?.membersCount ?? 0) <= smallGroup.membersMax) return heartbeat();
    // A join has already waited for its turn among the requests.
    const result = memberEpoch === 0 ? heartbeat() : this.#turn().then(heartbeat);
    return result.finally(() => this.#turn());
  }

  #turn(): Promise<void> {
    return new Promise((resolve) => {
      const proceed = (): void => resolve(this.#turns.spend(stepMs));
      if (this.#turns.isSpent) this.#turns.later(proceed);
      else proceed();
    });
  }
}
