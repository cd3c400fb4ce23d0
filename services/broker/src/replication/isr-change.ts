import type { Logger } from '@naru/observability';
import { unreachable } from '@naru/runtime';
import type { IsrChange, IsrChangeResult, IsrWriter } from '../metadata/partition-state-writer.ts';
import type { ProposalOutcome } from './core/isr-proposals.ts';

/** Writes a partition state to the coordinators and returns the outcome. Never rejects. */
export async function writeState(writer: IsrWriter, change: IsrChange, logger: Logger): Promise<ProposalOutcome> {
  try {
    return proposalOutcome(await writer.changeIsr(change));
  } catch (error) {
    logger.warn({ topic: change.topic, partition: change.partition, err: error }, 'ISR change with unknown outcome');
    return { kind: 'unknown' };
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
