import { shown } from './condition-text.ts';

/** One data directory. */
export interface DiskUse {
  readonly directory: string;
  readonly freeBytes: number;
  readonly totalBytes: number;
  logs(): Iterable<{ readonly topic: string; readonly sizeBytes: number }>;
}

interface Sample {
  readonly atMs: number;
  readonly freeBytes: number;
  readonly topics: ReadonlyMap<string, number>;
}

/** The thresholds of the alerts NaruDiskFillsUp and NaruTopicFillsDisk. */
const freeShareMin = 0.15;
const horizonMs = 4 * 3_600_000;
/** Growth is measured over several runs of retention, between which every topic grows. */
const windowMs = 30 * 60_000;
const sampleMs = windowMs / 6;

/** Finds the disks that are nearly full or will be full soon, and the topics that fill them. */
export class DiskGrowth {
  /** By directory, the oldest first. */
  readonly #samples = new Map<string, readonly Sample[]>();

  sample(disks: readonly DiskUse[], atMs: number): void {
    for (const disk of disks) {
      const samples = this.#samples.get(disk.directory) ?? [];
      if (atMs - (samples.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) < sampleMs) continue;
      const sample = { atMs, freeBytes: disk.freeBytes, topics: topicBytes(disk) };
      this.#samples.set(disk.directory, [...samples.slice(-windowMs / sampleMs), sample]);
    }
  }

  trouble(disks: readonly DiskUse[], nowMs: number): string | undefined {
    return disks.flatMap((disk) => this.#troubleOf(disk, nowMs) ?? []).join('; ') || undefined;
  }

  #troubleOf(disk: DiskUse, nowMs: number): string | undefined {
    const { directory, freeBytes, totalBytes } = disk;
    if (!Number.isFinite(totalBytes)) return undefined;
    const [first] = this.#samples.get(directory) ?? [];
    const state = `${directory} has ${Math.floor((100 * freeBytes) / totalBytes)} % free`;
    if (freeBytes < freeShareMin * totalBytes) return `a disk is nearly full: ${state}${causes(disk, first, nowMs)}`;
    if (first === undefined || nowMs - first.atMs < windowMs || first.freeBytes <= freeBytes) return undefined;
    const leftMs = (freeBytes * (nowMs - first.atMs)) / (first.freeBytes - freeBytes);
    if (leftMs >= horizonMs) return undefined;
    return `a disk will be full in about ${minutesText(leftMs)}: ${state}${causes(disk, first, nowMs)}`;
  }
}

function causes(disk: DiskUse, first: Sample | undefined, nowMs: number): string {
  const sizes = [...topicBytes(disk)];
  const largest = ranking(sizes);
  const growing = first && ranking(sizes.map(([topic, bytes]) => [topic, bytes - (first.topics.get(topic) ?? 0)]));
  const growth = first && growing ? `; growth in the last ${minutesText(nowMs - first.atMs)}: ${growing}` : '';
  return largest && `${growth}; largest topics: ${largest}`;
}

function topicBytes(disk: DiskUse): Map<string, number> {
  const bytes = new Map<string, number>();
  for (const { topic, sizeBytes } of disk.logs()) bytes.set(topic, (bytes.get(topic) ?? 0) + sizeBytes);
  return bytes;
}

function ranking(topics: readonly (readonly [topic: string, bytes: number])[]): string {
  const sorted = topics.filter(([, bytes]) => bytes >= 100_000).sort(([, a], [, b]) => b - a);
  const sizeText = (bytes: number): string =>
    bytes < 1e9 ? `${(bytes / 1e6).toFixed(1)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;
  return shown(sorted.map(([topic, bytes]) => `${topic} (${sizeText(bytes)})`));
}

function minutesText(ms: number): string {
  return `${Math.ceil(ms / 60_000)} min`;
}
