import type { Logger } from '@naru/observability';
import { unreachable } from '@naru/runtime';
import type { IsrChange, IsrChangeResult, IsrWriter } from '../metadata/partition-state-writer.ts';
import type { IsrProposal, ProposalOutcome } from './core/isr-proposals.ts';
import type { Leadership } from './core/leader-state.ts';

export interface ProposedIsrChange {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly leadership: Leadership;
  readonly proposal: IsrProposal;
  /** The highest controller epoch seen so far. An ISR change must not write back an older one (Z13). */
  readonly controllerEpoch: number;
}

/** Writes an ISR change to the coordinators and returns its outcome. Never rejects. */
export async function changeIsr(
  writer: IsrWriter,
  { topic, topicId, partition, leadership, proposal, controllerEpoch }: ProposedIsrChange,
  logger: Logger,
): Promise<ProposalOutcome> {
  const { isr, elr, added, baseVersion: expectedVersion } = proposal;
  const { leader, leaderEpoch, uncleanEpoch } = leadership.state;
  // `recoverTo` is omitted because a leader has already truncated its damaged log. `isUnconfirmed` is omitted because a
  // leader that was elected alone makes its first ISR change only after a follower has matched its log.
  const state = { leader, leaderEpoch, controllerEpoch, isr, elr, uncleanEpoch };
  try {
    const result = await writer.changeIsr({
      topic,
      topicId,
      partition,
      expectedVersion,
      state,
      self: leadership.self,
      added,
    });
    return proposalOutcome(result);
  } catch (error) {
    logger.warn({ topic, partition, err: error }, 'ISR change with unknown outcome');
    return { kind: 'unknown' };
  }
}

/**
 * Increments the leader epoch of the `current` state and changes nothing else. The metadata shows the outcome. Never
 * rejects.
 */
export async function startNextEpoch(
  writer: IsrWriter,
  current: Omit<IsrChange, 'added'>,
  logger: Logger,
): Promise<void> {
  const { topic, partition, state } = current;
  try {
    await writer.changeIsr({ ...current, state: { ...state, leaderEpoch: state.leaderEpoch + 1 }, added: [] });
  } catch (error) {
    logger.warn({ topic, partition, err: error }, 'could not start a new leader epoch for the repair of a log');
  }
}

function proposalOutcome(result: IsrChangeResult): ProposalOutcome {
  if (result.ok) return { kind: 'committed', version: result.version };
  switch (result.reason) {
    case 'conflict':
    case 'not-registered':
      return { kind: result.reason };
    case 'added-member-gone':
      return { kind: 'rejected', member: result.member };
    case 'topic-gone':
      // As after a conflict: the metadata will show that the topic was deleted.
      return { kind: 'conflict' };
    case 'unknown-outcome':
      return { kind: 'unknown' };
    default:
      return unreachable(result);
  }
}
