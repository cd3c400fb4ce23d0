/** The actions that read a store without a cluster. */
import { describePoint, findBackups, historyEndsOf, selectPoint, verifyPoint } from '@naru/broker';
import { groupBy } from '@naru/runtime';
import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import { bytesText } from '../reassign/rebalance-text.ts';
import { tableLines } from '../table.ts';
import type { Values } from './flags.ts';
import { print, progressLines } from './reporting.ts';
import { criteriaOf, withStore } from './store.ts';

/** Lists the points, or the topics of one point. */
export function list(values: Values, url: string | undefined): Promise<void> {
  const criteria = criteriaOf(values);
  return withStore(url, async (store) => {
    if (criteria.round === undefined && criteria.atMs === undefined) {
      const rows = (await findBackups(store, values.backup)).flatMap(({ id, points }) => {
        const ends = historyEndsOf(points);
        return points.map(({ round, timeMs, kind, hash }) => ({
          backup: id,
          point: round,
          time: new Date(timeMs).toISOString(),
          kind,
          history: ends.get(hash) === points.at(-1) ? 'latest' : `until-${ends.get(hash)?.round}`,
        }));
      });
      return printRows(values, rows);
    }
    const { point } = await selectPoint(store, criteria);
    const rows = [...groupBy(point.partitions, ({ topic }) => topic)].map(([topic, partitions]) => ({
      point: point.round,
      topic,
      partitions: partitions.length,
      offsets: partitions.reduce((sum, { startOffset, endOffset }) => sum + endOffset - startOffset, 0),
      bytes: partitions.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      behind: partitions.filter(({ isBehind }) => isBehind).length,
    }));
    rows.sort((a, b) => (a.topic < b.topic ? -1 : 1));
    printRows(values, rows);
  });
}

function printRows({ json }: Values, rows: readonly Record<string, string | number>[]): void {
  const header = Object.keys(rows[0] ?? {}).map((name) => name.toUpperCase());
  const table = tableLines([header, ...rows.map((row) => Object.values(row).map(String))], '  ');
  print(json ? JSON.stringify(rows) : table.map((line) => line.trimEnd()).join('\n') || 'The point has no topics.');
}

export function verify(values: Values, url: string | undefined): Promise<void> {
  return withStore(url, async (store) => {
    const selected = await selectPoint(store, criteriaOf(values), remark);
    const { point } = selected;
    const total = bytesText(point.partitions.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
    const progress = progressLines();
    let verifiedBytes = 0;
    const onVerified = (bytes: number): void => {
      verifiedBytes += bytes;
      progress(() => `Read ${bytesText(verifiedBytes)} of ${total}.`);
    };
    const problems = await verifyPoint(selected, 'records', { onVerified });
    if (problems.length > 0) {
      const summary = `${describePoint(point)} cannot be restored whole; see docs/operations/backup.md#damaged-objects`;
      throw new CommandError([...problems, summary].join('\n'));
    }
    print(`Verified ${describePoint(point)}: ${point.partitions.length} partitions with ${total} are intact.`);
  });
}
