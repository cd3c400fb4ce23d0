import { assert } from '@naru/runtime';
import { type EpochRange, includesMember, type Member, type PartitionState } from '../../metadata/partition-state.ts';

/**
 * A change of ISR and ELR that is sent to the coordinators: a compare-and-set on the version of the partition state.
 */
export interface IsrProposal {
  /** Matches the response to the proposal. Increases within a leader epoch. */
  readonly id: number;
  readonly baseVersion: number;
  readonly isr: readonly Member[];
  readonly elr: readonly Member[];
  /** Members that are not in the committed ISR. Their registrations are checked in the same write (row 9). */
  readonly added: readonly Member[];
  /** Set if all members have matched the log of the leader, which has no batch of these epochs. */
  readonly abandoned?: EpochRange | undefined;
}

/**
 * - `committed`: the change was written as `version`.
 * - `conflict`: another broker changed the state first. The metadata will show the new state.
 * - `rejected`: `member`, which was to be added, is no longer registered as this incarnation.
 * - `not-registered`: the leader's own incarnation is no longer registered.
 * - `unknown`: the session expired before the response arrived, or the write failed unexpectedly. The change may have
 *   been written, or may be written later, or never. After a lost connection, `PartitionStateWriter` retries the write
 *   itself.
 */
export type ProposalOutcome =
  | { readonly kind: 'committed'; readonly version: number }
  | { readonly kind: 'rejected'; readonly member: Member }
  | { readonly kind: 'conflict' | 'not-registered' | 'unknown' };

/**
 * The leader's view of the ISR: the committed ISR, and every change that may have been committed without the leader's
 * knowledge. `LeaderState` decides when a follower joins or leaves.
 *
 * Row 6 (Vanlightly §6.5.2, KIP-497):
 * 1. The leader proposes to add broker 3 and continues to acknowledge with {1, 2}.
 * 2. The coordinators commit {1, 2, 3}, but the response is delayed.
 * 3. Brokers 1 and 2 fail. Broker 3 is in the ISR and is elected, but lacks the records acknowledged since step 1.
 *
 * The high watermark therefore waits for the maximal ISR: the union of the committed ISR and every proposal whose
 * outcome is unknown. Such a proposal counts until the state has a newer version than the proposal was based on. At
 * that point, its compare-and-set has either produced that version or can never succeed.
 */
export class IsrWithProposals {
  #isr: readonly Member[];
  #elr: readonly Member[];
  #version: number;
  /** The `baseVersion` of every entry equals `#version`. There are several entries only after unknown outcomes. */
  #unresolved: IsrProposal[] = [];
  #inFlight: IsrProposal | undefined;
  /**
   * Set if a conflicting change to `#version` was written first. No proposal is made until the metadata shows that
   * change.
   */
  #overtaken = false;
  #maximal: readonly Member[];
  #nextId = 1;

  constructor(state: PartitionState, version: number) {
    this.#isr = state.isr;
    this.#elr = state.elr;
    this.#version = version;
    this.#maximal = state.isr;
  }

  get committed(): readonly Member[] {
    return this.#isr;
  }

  get eligible(): readonly Member[] {
    return this.#elr;
  }

  get version(): number {
    return this.#version;
  }

  /** Without a pending proposal, this is the committed ISR (R3). */
  get maximal(): readonly Member[] {
    return this.#maximal;
  }

  /**
   * There are proposals with unknown outcomes. Another write must change the version to resolve them, even if it writes
   * the same state.
   */
  get isUncertain(): boolean {
    return this.#inFlight === undefined && this.#unresolved.length > 0;
  }

  get mayPropose(): boolean {
    return this.#inFlight === undefined && !this.#overtaken;
  }

  propose(isr: readonly Member[], elr: readonly Member[], abandoned?: EpochRange): IsrProposal {
    assert(this.mayPropose, 'one ISR proposal at a time');
    const added = isr.filter((member) => !includesMember(this.#isr, member));
    const proposal: IsrProposal = { id: this.#nextId++, baseVersion: this.#version, isr, elr, added, abandoned };
    this.#inFlight = proposal;
    this.#unresolved.push(proposal);
    this.#recompute();
    return proposal;
  }

  /** The response to a proposal is ignored if a newer state has already resolved the proposal. */
  completed(proposalId: number, outcome: ProposalOutcome): void {
    const proposal = this.#unresolved.find((p) => p.id === proposalId);
    if (this.#inFlight?.id === proposalId) this.#inFlight = undefined;
    if (proposal === undefined) return;
    switch (outcome.kind) {
      case 'committed':
        this.observed(proposal.isr, proposal.elr, outcome.version);
        return;
      case 'conflict':
        this.#overtaken = true;
        break;
      case 'rejected':
      case 'not-registered':
        break;
      case 'unknown':
        return;
    }
    this.#unresolved = this.#unresolved.filter((p) => p.id !== proposalId);
    this.#recompute();
  }

  /**
   * Applies a committed state of the same leader epoch, from the metadata or from one of this leader's proposals.
   * Returns true if the state is new.
   */
  observed(isr: readonly Member[], elr: readonly Member[], version: number): boolean {
    if (version <= this.#version) return false;
    this.#isr = isr;
    this.#elr = elr;
    this.#version = version;
    this.#unresolved = [];
    this.#inFlight = undefined;
    this.#overtaken = false;
    this.#recompute();
    return true;
  }

  #recompute(): void {
    let maximal = this.#isr;
    for (const proposal of this.#unresolved) {
      for (const member of proposal.isr) {
        if (!includesMember(maximal, member)) maximal = [...maximal, member];
      }
    }
    this.#maximal = maximal;
  }
}
