import type { Mutant } from './mutant.ts';

const replication = 'services/broker/src/replication/';
const file = `${replication}core/replica-lifecycle.ts`;
const test = `${replication}hosted-partition.test.ts`;

const lead = "lead: { 'has-role': 'keep-leading', truncation: 'resign', blocked: 'discard' },";
const follow = "follow: { 'has-role': 'keep-following', comparison: 'await-comparison', truncation: 'resign' },";

function without(name: string, guard: string, line: string, part = line): Mutant {
  return { name, file, line, wrong: line.replace(part, ''), guard, test };
}

/** Each of these omits one wait of a replica. */
export const lifecycleMutants: readonly Mutant[] = [
  {
    ...without('share-a-directory-with-a-deleted-topic', 'row 18', "open: { predecessor: 'await-predecessor' },"),
    test: 'tests/simulation/replication/recreated-topics.test.ts',
  },
  without('follow-during-a-truncation', 'row 20', follow, "truncation: 'resign'"),
  without('lead-during-a-truncation', 'row 20', lead, "truncation: 'resign',"),
  without('lead-with-refused-appends', 'row 74', lead, "blocked: 'discard'"),
  without('keep-refused-appends', 'row 74', "'keep-leading': { blocked: 'renew-epoch' },"),
  without('follow-with-refused-appends', 'row 74', "'keep-following': { blocked: 'discard' },"),
];
