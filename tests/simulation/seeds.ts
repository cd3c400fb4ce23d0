/**
 * Seeds that found a fault of the product. A seed becomes another run when the code changes, so each fault also needs a
 * scenario or a mutant (`mutants/`).
 */
export const seedsThatFailed: readonly { readonly seed: number; readonly showed: string }[] = [
  {
    seed: 1,
    showed:
      'clients gave up new sessions before slow coordinators had committed them, and so kept them slow (liveness)',
  },
  {
    seed: 48,
    showed:
      'a leader epoch that could not be written to a full disk ended the process as a bug, not as a storage failure',
  },
  {
    seed: 141,
    showed: 'a truncation that read a flipped bit silently shortened the log of an ISR member further (R8)',
  },
  {
    seed: 145,
    showed:
      'a replica whose log was quarantined counted as intact after a restart, and could be elected with an empty log (R2)',
  },
  { seed: 162, showed: 'the same, through the ELR (R2)' },
  {
    seed: 218,
    showed:
      'batches behind one that had expired in flight were acknowledged with the offsets of their predecessors (C2)',
  },
  {
    seed: 2005,
    showed: 'a disk that was full while a damaged log was quarantined ended the process as a bug (row 56)',
  },
  {
    seed: 3020,
    showed: 'records that a failed sync had left in the page cache counted as durable after a restart (row 56, ATC 20)',
  },
  { seed: 4005, showed: 'a flipped bit in the leader epoch of a batch, which no CRC covers, reached consumers (C9)' },
  {
    seed: 4,
    showed:
      'a consumer that was removed from the group and admitted to it at the same moment tried to sync forever (G1)',
  },
  {
    seed: 359312932,
    showed: 'a truncation within a run of batches left a gap in the tail of the log, and a consumer skipped it (C7)',
  },
  {
    seed: 30011,
    showed: 'a member that left and rejoined within a generation made a delayed commit, and then a smaller one (G4)',
  },
  {
    seed: 548494795,
    showed: 'an ISR change of a topic that was deleted was written to its successor of the same name (R5, row 18)',
  },
  {
    seed: 8019,
    showed:
      'a member retried a commit from before it revoked a partition once it owned the partition again, and overwrote the commit of another member (G4, KIP-848)',
  },
  { seed: 2_000_000_037, showed: 'a share partition woke itself endlessly while it deferred a write (crash)' },
  { seed: 2_000_000_098, showed: 'a corrupt epoch in the last batch of a segment won the comparison of logs' },
];

/** The same, of sweeps with transactions in all runs. */
export const seedsWithTransactionsThatFailed: typeof seedsThatFailed = [
  { seed: 39, showed: 'after a failed read, a leader never coordinated the transactions of its partition (liveness)' },
  { seed: 195, showed: 'a producer snapshot forgot a transaction whose marker was not replicated (T4)' },
  { seed: 323, showed: 'a damaged log that was deleted at the start stayed in the registration (liveness)' },
  { seed: 498, showed: 'indexes that were rebuilt up to a corrupt batch moved the end of the active segment (crash)' },
  { seed: 190, showed: 'a coordinator sent markers for a decision that a resurrected record had completed (T11)' },
  { seed: 452, showed: 'a segment that was closed at the recovery point kept the indexes of a clean shutdown (L8)' },
  { seed: 977, showed: 'a corrupt leader epoch was accepted at the second restart, and won an election (liveness)' },
  { seed: 737, showed: 'a session that expired during the registration started a second, concurrent attempt (R10)' },
  { seed: 752, showed: 'a new coordinator sent no markers if the next transaction wrote its first record (liveness)' },
  { seed: 442, showed: 'a partition that was created with one live replica did not survive its damage (liveness)' },
  { seed: 810, showed: 'a follower discarded its damaged log while the leader was adding it to the ISR (R2)' },
  { seed: 774_437_717, showed: 'a foreign segment replaced that of an unused log, and was committed (row 98)' },
  { seed: 2_084_313_524, showed: 'a corrected clock moved with each comparison, and ended a delay early (Q4)' },
  { seed: 338_500_007, showed: 'a lost manifest discarded the proof that exposed a foreign segment (row 98)' },
  {
    seed: 5_000_000_023,
    showed: 'a broker whose commits needed more syncs than those of others stayed aside (row 111)',
  },
  { seed: 839_841_070, showed: 'a stop failed if the disk filled up just before the clean shutdown marker (row 74)' },
  { seed: 613_899_430, showed: 'a follower confirmed records to a new leader while it was truncating them (R10)' },
  { seed: 613_899_525, showed: 'a follower joined the ISR with a record that it was truncating (R2)' },
  { seed: 794_784_889, showed: 'the replica of a deleted topic quarantined the log of its successor (row 18)' },
  { seed: 268_926_880, showed: 'a damaged log won the election with a corrupt epoch, and never led (row 66)' },
];
