/**
 * Seeds that once failed, each with the bug that it found. They stay, because replaying a fixed seed is the cheapest
 * regression test. When the drawing of parameters changes, a seed becomes another run; the mutants (`mutants/`) still
 * guard the rule.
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
    seed: 5512,
    showed:
      'a replica that a reassignment has just removed need not have the last records (the check of L7 was too strict)',
  },
  {
    seed: 30011,
    showed: 'a member that left and rejoined within a generation made a delayed commit, and then a smaller one (G4)',
  },
  { seed: 6041, showed: 'the run itself removed a coordinator while another one refused its damaged store (liveness)' },
  {
    seed: 548494795,
    showed: 'an ISR change of a topic that was deleted was written to its successor of the same name (R5, row 18)',
  },
  {
    seed: 21156647,
    showed:
      'the leader of a deleted topic was compared with the replicas of its successor of the same name (the check of R10 was wrong)',
  },
  {
    seed: 238247665,
    showed:
      'the run waited forever for a coordinator that refused its damaged store while it rejoined the quorum (liveness)',
  },
  {
    seed: 238247682,
    showed:
      'a log that the run itself had truncated was expected to be complete when its broker was elected (the check of R1 was too strict)',
  },
  {
    seed: 8019,
    showed:
      'a member retried a commit from before it revoked a partition once it owned the partition again, and overwrote the commit of another member (G4, KIP-848)',
  },
  {
    seed: 910000320,
    showed:
      'a leader that was paused while it was removed from the quorum was asked for the members of the quorum (liveness)',
  },
  {
    seed: 306,
    showed:
      'a leader that was paused before it took over was expected to have the records that its successor has committed since (the check of R1 was too strict)',
  },
  {
    seed: 63251,
    showed: 'the run never restarted a static member that its own earlier JoinGroup had fenced, as in Kafka (liveness)',
  },
  {
    seed: 64007,
    showed:
      'an ISR change that was in flight when min.insync.replicas was lowered leaves an ELR for a moment, during which nothing is acknowledged (the check of R9 was too strict)',
  },
  {
    seed: 98585686,
    showed:
      'a classic member of a migrated group committed, within its epoch, an offset of a partition that it had already revoked (the check of G4 was too strict)',
  },
  { seed: 1051, showed: 'code of a process that was killed during a write failed the run' },
  { seed: 2_000_000_037, showed: 'a share partition woke itself endlessly while it deferred a write (crash)' },
  { seed: 2_000_000_098, showed: 'a corrupt epoch in the last batch of a segment won the comparison of logs' },
  { seed: 3_000_000_024, showed: 'the run did not see a delivery whose connection was lost in the same turn (Q4)' },
];

/** The same, of sweeps with transactions in all runs. */
export const seedsWithTransactionsThatFailed: typeof seedsThatFailed = [
  { seed: 39, showed: 'after a failed read, a leader never coordinated the transactions of its partition (liveness)' },
  { seed: 195, showed: 'a producer snapshot forgot a transaction whose marker was not replicated (T4)' },
  { seed: 323, showed: 'a damaged log that was deleted at the start stayed in the registration (liveness)' },
  { seed: 498, showed: 'indexes that were rebuilt up to a corrupt batch moved the end of the active segment (crash)' },
  { seed: 1, showed: 'a replaced coordinator had an earlier state than the log (the check of T19 was too strict)' },
  { seed: 190, showed: 'a coordinator sent markers for a decision that a resurrected record had completed (T11)' },
  { seed: 452, showed: 'a segment that was closed at the recovery point kept the indexes of a clean shutdown (L8)' },
  { seed: 977, showed: 'a corrupt leader epoch was accepted at the second restart, and won an election (liveness)' },
  { seed: 737, showed: 'a session that expired during the registration started a second, concurrent attempt (R10)' },
  { seed: 752, showed: 'a new coordinator sent no markers if the next transaction wrote its first record (liveness)' },
  { seed: 5075, showed: 'the run left one coordinator down while a second one was still shutting down (liveness)' },
  { seed: 314, showed: 'the run hid mount points from brokers, so an unmounted disk looked like a new one (R4)' },
  { seed: 362, showed: 'the run kept slow disks that expired sessions throughout a drain (liveness)' },
  { seed: 494, showed: 'the run removed a broker that had received a replica after its drain (liveness)' },
  { seed: 592, showed: 'the run lost track of a damaged log that had moved to another data directory (L4)' },
  { seed: 442, showed: 'a partition that was created with one live replica did not survive its damage (liveness)' },
  { seed: 810, showed: 'a follower discarded its damaged log while the leader was adding it to the ISR (R2)' },
  { seed: 223, showed: 'a leader committed and began its next epoch in one event (the check of R4 was too strict)' },
  { seed: 500_078, showed: 'a log that opened on a full disk was synced, but did not say so (R2 now reads the disk)' },
  { seed: 18_675_533, showed: 'the run read a segment after a power loss, before the journal was replayed (R4)' },
  { seed: 774_437_717, showed: 'a foreign segment replaced that of an unused log, and was committed (row 98)' },
  { seed: 2_084_313_524, showed: 'a corrected clock moved with each comparison, and ended a delay early (Q4)' },
  { seed: 338_500_007, showed: 'a lost manifest discarded the proof that exposed a foreign segment (row 98)' },
  { seed: 3_060_150_540, showed: 'the worker of a restored cluster wrote no dead letter, so an exhausted job waited' },
];
