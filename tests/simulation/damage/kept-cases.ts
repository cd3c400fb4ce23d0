import type { Case } from './cases.ts';

type Row = readonly [Case['role'], Case['outage'], Case['order'], Case['damage'], path: string, directories?: number];

const mixed = (outage: Case['outage'], steps: string[]): Row => ['broker', outage, 'first', 'mixed', steps.join('+')];
const manifest = (damage: string): string => `${damage}:/data/log-manifest`;

const rows: readonly Row[] = [
  ['broker', 'stopped', 'first', 'deleted', '/data/events-0'],
  ['broker', 'killed', 'first', 'older', '/data'],
  ['broker', 'killed', 'first', 'cut-cleanly', '*.log'],
  ['broker', 'lagging', 'first', 'flipped-end', '*.log'],
  ['broker', 'lagging', 'first', 'older', '/data'],
  ['broker', 'stopped', 'first', 'cut', '/data'],
  ['broker', 'stopped', 'first', 'emptied', '/data/meta.properties'],
  ['broker', 'lagging', 'last', 'deleted', '/data'],
  ['broker', 'alone', 'first', 'deleted', '*.txnindex'],
  ['broker', 'alone', 'last', 'oldest', '/data/table-0'],
  ['broker', 'working', 'first', 'older', '/data/__consumer_offsets-0'],
  ['coordinator', 'lagging', 'first', 'deleted', '/coordinator'],
  ['coordinator', 'lagging', 'first', 'older', '/coordinator'],
  ['coordinator', 'alone', 'first', 'flipped-middle', '/coordinator/raft/state'],
  ['broker', 'lagging', 'first', 'emptied', '/data', 2],
  ['broker', 'lagging', 'first', 'older', '/data2', 2],
  ['broker', 'lagging', 'first', 'oldest', '/data', 2],
  ['broker', 'lagging', 'first', 'swapped', '/data', 2],
  ['broker', 'lagging', 'first', 'unmounted', '/data2', 2],
  ['broker', 'lagging', 'first', 'flipped-epoch', '*.log'],
  ['broker', 'aside', 'first', 'unchecked-epoch', '/data/__consumer_offsets-0/00000000000000000000.log'],
  ['broker', 'killed', 'first', 'foreign', '/data/events-0/00000000000000000000.log'],
  ['broker', 'killed', 'first', 'foreign', '/data/__consumer_offsets-0/00000000000000000000.log'],
  ['broker', 'stopped', 'first', 'foreign', '/data/log-manifest', 2],
  ['broker', 'alone', 'first', 'foreign', '*.log'],
  ['broker', 'lagging', 'last', 'foreign', '/data/events-0/00000000000000000000.log'],
  mixed('killed', ['foreign:/data/recent-0/*.log', 'deleted:/data/*/log-state', manifest('deleted')]),
  mixed('killed', ['foreign:/data/recent-0/*.log', 'deleted:/data/journal-format-03/*.journal']),
  mixed('powerless', ['foreign:/data/recent-0/*.log']),
  mixed('stopped', ['foreign:/data/events-1/*.log[-1]']),
  mixed('killed', ['foreign:/data/events-1/*.log[-1]', 'deleted:/data/journal-format-03/*.journal']),
  mixed('stopped', ['foreign:/data/events-0/log-state', manifest('deleted')]),
  mixed('killed', ['flipped-start:/data/table-0/*.log[0]', 'cut-cleanly:/data/table-0/log-state']),
  mixed('stopped', ['offset-bit3:/data/table-0/*.log[-1]', 'emptied:/data/*/log-state', manifest('deleted')]),
  mixed('stopped', ['deleted:/data/events-0/*.txnindex', 'oldest:/data/events-0/log-state', manifest('oldest')]),
  mixed('stopped', ['cut:/data/events-0/log-state', manifest('deleted')]),
  mixed('working', ['cut-cleanly:/data/dlq.queue-0/*.log', 'epoch-bit0:/data/dlq.queue-0/*.log']),
  ['host', 'killed', 'last', 'older', 'diverged:b1:*.log'],
  ['host', 'killed', 'last', 'older', 'rolled:b1:*.snapshot'],
  ['host', 'killed', 'last', 'clock', 'ahead'],
  ['host', 'killed', 'last', 'clock', 'behind'],
  ['host', 'killed', 'first', 'whole-host', 'playbook:ahead:together'],
  ['host', 'killed', 'first', 'whole-host', 'server:behind:one-late'],
  ['host', 'killed', 'first', 'whole-host', 'manual:absent:together'],
];

/** One case for each defence of the fault model. Every sweep begins with these and with the failures in the record. */
export const keptCases: readonly Case[] = rows.map(([role, outage, order, damage, path, directories = 1]) => ({
  role,
  outage,
  order,
  damage,
  path,
  directories,
}));
