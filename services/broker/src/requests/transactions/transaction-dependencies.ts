import type { CostlyPatterns } from '../../groups/coordinator/costly-patterns.ts';
import type { CoordinatorLookup } from '../../state-topics/coordinator-lookup.ts';
import type { TransactionCoordinator } from '../../transactions/coordinator/transaction-coordinator.ts';
import type { MarkerWriter } from '../../transactions/partitions/marker-writer.ts';
import type { TransactionLinks } from '../../transactions/partitions/transaction-links.ts';

export interface TransactionDependencies {
  readonly patterns: CostlyPatterns;
  readonly coordinator: TransactionCoordinator;
  readonly lookup: CoordinatorLookup;
  readonly links: TransactionLinks;
  readonly markers: MarkerWriter;
}
