import type { BrokerLoad, PlannedMove, RebalancePlan, RebalanceProgress, ReplicaCopy } from '@naru/client';
import { durationText, bytesText as sizeText } from '@naru/runtime/units';
import { partitionName } from '../partitions.ts';
import { tableLines } from '../table.ts';

const movesShownMax = 20;
const barWidth = 16;

export const bytesText = (bytes: number): string => sizeText(bytes, 'binary');

export function throttleText(throttle: number | undefined): string {
  return throttle === undefined || throttle === Infinity ? 'none' : `${bytesText(throttle)}/s for each broker`;
}

export function planText(plan: RebalancePlan, throttle: number): string {
  const { description, brokers, moves, bytesToMove, leaderChanges, rackViolations } = plan;
  const rows = brokers.map(({ id, rack, isOnline, before, after, incomingBytes }) => {
    const change = (text: (load: BrokerLoad) => string | number): string => `${text(before)} -> ${text(after)}`;
    return [
      isOnline ? String(id) : `${id} (offline)`,
      rack ?? '-',
      change(({ replicas }) => replicas),
      change(({ leaders }) => leaders),
      change(({ bytes }) => bytesText(bytes)),
      before.diskUse === undefined ? '-' : change(({ diskUse = 0 }) => `${Math.round(100 * diskUse)}%`),
      bytesText(incomingBytes),
    ];
  });
  const parts = [
    `Plan for the ${description}:`,
    table([['BROKER', 'RACK', 'REPLICAS', 'LEADERS', 'SIZE', 'DISK USE', 'RECEIVES'], ...rows]),
  ];
  if (moves.length > 0) {
    const copyMs = (1_000 * Math.max(...brokers.map(({ incomingBytes }) => incomingBytes))) / throttle;
    const spread = `${rackViolations.before} -> ${rackViolations.after} partitions could span more`;
    const hasRacks = brokers.some(({ rack }) => rack !== undefined) && !plan.goal.ignoreRacks;
    const summary = [
      ['Partitions:', String(moves.length)],
      ['Bytes to move:', bytesText(bytesToMove)],
      ['Leader changes:', String(leaderChanges)],
      ...(hasRacks ? [['Racks:', `${spread} racks`]] : []),
      ...(!hasRacks && rackViolations.before > 0 ? [['Hosts:', `${spread} hosts`]] : []),
      ['Throttle:', `${throttleText(throttle)}${copyMs > 0 ? `, about ${durationText(copyMs)}` : ''}`],
    ];
    parts.push(movesText(moves), table(summary));
  }
  return `${[...parts, ...directoryParts(plan)].join('\n\n')}\n`;
}

function directoryParts({ directories = [], directoryMoves = [] }: RebalancePlan): string[] {
  if (directories.length === 0) return [];
  const rows = directories.map(({ brokerId, path, isCordoned, bytesBefore, bytesAfter }) => [
    String(brokerId),
    isCordoned ? `${path} (cordoned)` : path,
    `${bytesText(bytesBefore)} -> ${bytesText(bytesAfter)}`,
  ]);
  const copied = directoryMoves.filter(({ from }) => from !== undefined);
  const bytes = bytesText(copied.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
  const summary = `Moves between directories: ${copied.length}, ${bytes}, throttled only by replica.alter.log.dirs.io.max.bytes.per.second`;
  return [table([['BROKER', 'DIRECTORY', 'SIZE'], ...rows]), ...(copied.length > 0 ? [summary] : [])];
}

export function copiesText(copies: readonly ReplicaCopy[]): string {
  const rows = copies.map((copy) => [
    partitionName(copy),
    `broker ${copy.brokerId}${copy.directories === undefined ? '' : `, ${copy.directories.to}`}`,
    `${bytesText(copy.copiedBytes)} of ${bytesText(copy.totalBytes)}`,
  ]);
  return shortTable(['PARTITION', 'TARGET', 'COPIED'], rows);
}

function shortTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const more = rows.length > movesShownMax ? `\nand ${rows.length - movesShownMax} more` : '';
  return `${table([header, ...rows.slice(0, movesShownMax)])}${more}`;
}

/** Lists the largest moves. */
export function movesText(moves: readonly PlannedMove[]): string {
  const copied = ({ from, to, sizeBytes }: PlannedMove): number =>
    sizeBytes * to.filter((id) => !from.includes(id)).length;
  const shown = moves.toSorted((a, b) => copied(b) - copied(a));
  const rows = shown.map((move) => [partitionName(move), `${move.from} -> ${move.to}`, bytesText(copied(move))]);
  return shortTable(['PARTITION', 'REPLICAS', 'COPIES'], rows);
}

export type ShownProgress = Pick<
  RebalanceProgress,
  'state' | 'bytesDone' | 'bytesTotal' | 'movesDone' | 'movesSkipped' | 'movesTotal' | 'remainingMs' | 'obstacles'
>;

export function progressText(progress: ShownProgress): string {
  const { state, bytesDone, bytesTotal, movesDone, movesSkipped, movesTotal, remainingMs } = progress;
  const exact = bytesTotal > 0 ? bytesDone / bytesTotal : (movesDone + movesSkipped) / Math.max(1, movesTotal);
  const share = Math.min(exact, 0.99);
  const bar = '#'.repeat(Math.floor(share * barWidth)).padEnd(barWidth, '-');
  const unknown = progress.obstacles.length > 0 ? 'delayed' : 'time left unknown';
  const left = remainingMs === undefined ? unknown : `${durationText(remainingMs)} left`;
  const counts = `${bytesText(bytesDone)} of ${bytesText(bytesTotal)}, ${movesDone}/${movesTotal} partitions`;
  return `[${bar}] ${Math.floor(100 * share)}% ${counts}, ${state === 'cancelling' ? state : left}`;
}

export function resultText(progress: RebalanceProgress): string {
  const { description, state, movesDone, movesSkipped, movesTotal, bytesDone } = progress;
  const counts = `${movesDone} of ${movesTotal} partitions changed, ${bytesText(bytesDone)} moved`;
  const skipped = ` Skipped because they were deleted or reassigned: ${movesSkipped}. Repeat the command to plan again.`;
  const outcome = state === 'completed' ? 'is complete' : 'was cancelled';
  return `The ${description} ${outcome}: ${counts}.${movesSkipped > 0 ? skipped : ''}`;
}

function table(rows: readonly (readonly string[])[]): string {
  return tableLines(rows, '  ')
    .map((line) => line.trimEnd())
    .join('\n');
}
