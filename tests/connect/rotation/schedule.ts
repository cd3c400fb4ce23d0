import { SeededRandom } from '../../../packages/runtime/src/simulated/seeded-random.ts';
import type { SourceConnector } from '../../../services/connect/src/api/connector.ts';
import type { SourceFields, SourceRecord } from '../../../services/connect/src/api/record.ts';
import type { Gap } from '../../../services/connect/src/api/warnings.ts';
import { DrivenSource, type Surroundings } from './driven-source.ts';
import { header, type Layout, LogSite, loggerNames } from './log-site.ts';

/** The default of `rotate.wait.ms`. */
const waitMs = 300_000;

/** A line that a writer has written. */
interface Written {
  readonly generation: number;
  readonly isLate: boolean;
  /** Set if no file on the disk has ever had the line for longer than a moment. */
  isFleeting: boolean;
  arrivals: number;
  /** The number of arrivals that a kill has separated from their offset. */
  uncommitted: number;
}

export interface Outcome {
  readonly violations: readonly string[];
  readonly transcript: readonly string[];
  readonly lines: number;
  readonly gaps: number;
  readonly offsetBytesMax: number;
}

/** Runs the schedule of a seed. Only rotations during polls depend on the timing of the machine. */
export async function runSchedule(seed: number, source: SourceConnector, logrotate: string): Promise<Outcome> {
  const random = new SeededRandom(`rotation ${seed}`);
  const pick = <T>(...values: T[]): T => values[random.nextInt(values.length)] as T;
  const method = pick<Layout['method']>('create', 'create', 'nocreate', 'copytruncate', 'copytruncate', 'link');
  const plain: Layout = {
    method,
    naming: pick('numbers', 'numbers', 'numbers', 'dateext', 'dateext and extension'),
    compression: pick('none', 'none', 'none', 'compress', 'compress', 'delaycompress', 'delaycompress', 'foreign'),
    olddir: pick('none', 'none', 'none', 'none', 'none', 'below', 'configured', 'unknown'),
    keep: pick(99, 99, 99, 4, 2, 1),
    appends: pick(true, true, false),
    hasHeader: pick(false, false, true),
  };
  const logger = seed % 3 === 1 ? pick(...(Object.keys(loggerNames) as Layout['logger'][])) : undefined;
  const layout: Layout = logger
    ? {
        ...plain,
        logger,
        method: logger === 'pm2-logrotate' ? 'copytruncate' : 'create',
        compression: pick('none', 'none', 'compress'),
        olddir: logger === 'date prefix' ? pick('none', 'below') : 'none',
      }
    : plain;
  using site = new LogSite(layout, logrotate);
  return await new Schedule(layout, site, source, pick).run();
}

class Schedule implements Surroundings {
  elapsedMs = 0;
  readonly #layout: Layout;
  readonly #site: LogSite;
  readonly #source: SourceConnector;
  readonly #pick: <T>(...values: T[]) => T;
  readonly #isExactlyOnce: boolean;
  readonly #transcript: string[] = [];
  readonly #violations: string[] = [];
  readonly #written: Written[] = [];
  readonly #gaps: Gap[] = [];
  /** The lines of the current writer in the order of their arrival. */
  readonly #order: number[] = [];
  /** The generations during which the task has run. */
  readonly #seen = new Set<number>();
  #task: DrivenSource | undefined;
  #committed: SourceFields | undefined;
  #uncommitted: SourceRecord[] = [];
  #offsetBytesMax = 0;
  /** The oldest generation that the task may still follow. */
  #oldestFollowed = 0;
  /** A warning covers the files that were out of reach when it was raised. */
  #lastWarned = -1;

  constructor(layout: Layout, site: LogSite, source: SourceConnector, pick: <T>(...values: T[]) => T) {
    this.#layout = layout;
    this.#site = site;
    this.#source = source;
    this.#pick = pick;
    this.#isExactlyOnce = pick(true, false);
    this.#transcript.push(JSON.stringify({ ...layout, isExactlyOnce: this.#isExactlyOnce }));
  }

  async run(): Promise<Outcome> {
    for (let history = this.#layout.logger === 'winston' ? 0 : this.#pick(0, 0, 1, 3); history > 0; history--) {
      this.#site.write('old\n');
      await this.#site.rotate();
    }
    this.#oldestFollowed = this.#site.generation;
    try {
      if (this.#pick(true, false)) this.#write();
      await this.#poll();
      this.#commit();
      for (let steps = this.#pick(6, 12, 24, 36); steps > 0; steps--) await this.#step();
      await this.#poll();
      await this.#outwait();
      this.#judge();
    } catch (error) {
      this.#violations.push(`the task fails: ${(error as Error).message}`);
    } finally {
      await this.#task?.stop();
    }
    const [violations, transcript, offsetBytesMax] = [this.#violations, this.#transcript, this.#offsetBytesMax];
    return { violations, transcript, lines: this.#written.length, gaps: this.#gaps.length, offsetBytesMax };
  }

  onItem(item: SourceRecord): void {
    this.#uncommitted.push(item);
    if (item.value === undefined || item.value === header) return;
    const line = this.#lineOf(item);
    if (line === undefined)
      return void this.#violations.push(`nobody wrote ${JSON.stringify(item.value).slice(0, 40)}`);
    const number = Number.parseInt(item.value as string, 10);
    if (++line.arrivals > 1 + line.uncommitted) this.#violations.push(`line ${number} is a duplicate`);
    if (line.arrivals === 1 && !line.isLate) this.#order.push(number);
  }

  onGap(gap: Gap): void {
    this.#gaps.push(gap);
    this.#lastWarned = this.#site.lastUnreadable;
    this.#transcript.push(`  gap ${gap.id}: ${gap.place}`);
    // If the file before an empty log is gone, nothing tells whether the log itself is gone too.
    if (this.#lastWarned < Math.max(0, this.#oldestFollowed - 1))
      this.#violations.push(`the warning ${gap.id} has no cause`);
  }

  #lineOf({ value }: SourceRecord): Written | undefined {
    return /^\d+,x*$/.test(String(value)) ? this.#written[Number.parseInt(value as string, 10)] : undefined;
  }

  async #step(): Promise<void> {
    const steps = {
      write: () => this.#write(),
      late: () => this.#writeLate(),
      rotate: () => this.#rotate(),
      poll: () => this.#poll(),
      // The task is left in the middle of its work, as by a pause or by a full buffer of its producer.
      glimpse: async () => void (await this.#started().advance()),
      pause: () => this.#pass(this.#pick(1_000, 20_000)),
      commit: () => this.#commit(),
      outwait: () => this.#outwait(),
      stop: () => this.#stop(this.#uncommitted.length),
      kill: () => this.#stop(Math.floor(this.#uncommitted.length * this.#pick(0, 0.3, 0.7))),
      neighbours: () =>
        this.#mayBackUp && this.#pick(true, true, false) ? this.#backUp() : this.#site.touchNeighbours(),
    };
    const likely = ['write', 'write', 'write', 'rotate', 'rotate', 'rotate', 'poll', 'poll', 'late', 'stop'];
    const name = this.#pick(...likely, ...Object.keys(steps)) as keyof typeof steps;
    if (!['write', 'late', 'rotate'].includes(name)) this.#transcript.push(name);
    await steps[name]();
  }

  #write(generation = this.#site.generation, isFleeting = false): void {
    const first = this.#written.length;
    const isLate = generation < this.#site.generation;
    const padding = 'x'.repeat(this.#pick(0, 30, 30, 1_500));
    const lines = Array.from({ length: this.#pick(1, 3, 10, 100) }, (_, index) => `${first + index},${padding}\n`);
    for (const _ of lines) this.#written.push({ generation, isLate, isFleeting, arrivals: 0, uncommitted: 0 });
    this.#site.write(lines.join(''), generation);
    const kind = `${isLate ? 'late ' : ''}write of ${first} to ${this.#written.length - 1}`;
    this.#transcript.push(`${kind} in generation ${generation}${isFleeting ? ', fleeting' : ''}`);
  }

  /** Files that are all kept tell a backup from a rotated file. */
  get #mayBackUp(): boolean {
    const { method, logger, keep, compression, olddir, appends } = this.#layout;
    const isVisible = keep === 99 && compression !== 'foreign' && olddir !== 'unknown';
    return isVisible && appends && method !== 'link' && logger !== 'winston';
  }

  async #backUp(): Promise<void> {
    this.#transcript.push('backup');
    await this.#site.backUp();
  }

  #writeLate(): void {
    const generation = this.#site.generation - this.#pick(1, 1, 1, 2);
    if (this.#layout.method === 'copytruncate' || this.#layout.logger || generation < this.#oldestFollowed) return;
    this.#write(generation, this.#site.isDeleted(generation));
  }

  async #rotate(): Promise<void> {
    // This logger leaves no empty file.
    if (this.#layout.logger === 'winston') this.#write();
    const manner = this.#task ? this.#pick('alone', 'alone', 'during polls', 'slowly') : 'alone';
    const isSlow = manner === 'slowly' && this.#layout.method === 'copytruncate' && this.#layout.compression === 'none';
    this.#transcript.push(`rotate ${isSlow || manner === 'during polls' ? manner : 'alone'}`);
    const between = async (): Promise<void> => {
      this.#write(this.#site.generation, true);
      if (this.#pick(true, false)) await this.#poll();
    };
    let isDone = false;
    const rotation = this.#site.rotate(isSlow ? between : undefined).finally(() => {
      isDone = true;
    });
    for (let polls = 0; manner === 'during polls' && !isDone && polls < 50; polls++) await this.#task?.advance();
    await rotation;
    if (manner === 'during polls') this.#seen.add(this.#site.generation);
    // Rotations are seconds apart, at least.
    this.#pass(5_000);
  }

  #pass(durationMs: number): void {
    this.elapsedMs += durationMs;
  }

  #started(): DrivenSource {
    const directory = this.#layout.olddir === 'configured' ? '../old' : undefined;
    const tolerance = this.#layout.compression === 'foreign' && { 'errors.tolerance': 'all' };
    const settings = { file: this.#site.path, 'rotate.directory': directory, ...tolerance };
    this.#task ??= new DrivenSource(this.#source, settings, this.#committed, this);
    this.#seen.add(this.#site.generation);
    return this.#task;
  }

  async #poll(): Promise<void> {
    await this.#started().untilAsleep();
    await this.#started().untilAsleep();
  }

  /** Lets the rotated files become quiet. Their writers end. */
  async #outwait(): Promise<void> {
    await this.#poll();
    this.#pass(waitMs);
    await this.#poll();
    this.#commit();
    const hasLine = this.#layout.hasHeader || this.#written.some((line) => line.generation === this.#site.generation);
    this.#oldestFollowed = Math.max(this.#oldestFollowed, this.#site.generation - (hasLine ? 0 : 1));
  }

  #commit(count = this.#uncommitted.length): void {
    for (const { offset } of this.#uncommitted.splice(0, count)) this.#committed = offset;
    this.#offsetBytesMax = Math.max(this.#offsetBytesMax, JSON.stringify(this.#committed ?? {}).length);
  }

  /** Ends the task after a commit of some of its items. With exactly-once delivery, the others are aborted. */
  async #stop(committed: number): Promise<void> {
    await this.#task?.stop();
    this.#task = undefined;
    this.#commit(committed);
    for (const item of this.#uncommitted.splice(0)) {
      const line = this.#lineOf(item);
      if (line === undefined) continue;
      if (!this.#isExactlyOnce) line.uncommitted++;
      else if (--line.arrivals === 0 && !line.isLate)
        this.#order.splice(this.#order.lastIndexOf(Number.parseInt(item.value as string, 10)), 1);
    }
  }

  /**
   * A log without a line of its own has only its inode. If a copy or a compression replaces that, and the result is
   * deleted unseen, the disk is the same as if nothing had been written.
   */
  #leavesNoTrace({ generation }: Written): boolean {
    const { method, compression } = this.#layout;
    if (method === 'link' || (method !== 'copytruncate' && compression === 'none')) return false;
    const lastRead = this.#written.findLast((line) => line.arrivals > 0 && line.generation <= generation);
    return [...this.#seen].some((seen) => seen <= generation && seen > (lastRead?.generation ?? -1));
  }

  #judge(): void {
    const onDisk = new Set(
      this.#site
        .readableText()
        .match(/^\d+(?=,)/gm)
        ?.map(Number),
    );
    for (const [number, line] of this.#written.entries()) {
      if (line.arrivals > 0) continue;
      const what = `${line.isLate ? 'late line' : 'line'} ${number} of generation ${line.generation}`;
      if (onDisk.has(number)) this.#violations.push(`${what} is on the disk, but has not arrived`);
      else if (!line.isFleeting && line.generation > this.#lastWarned && !this.#leavesNoTrace(line))
        this.#violations.push(`${what} is lost without a warning`);
    }
    const early = this.#order.find((number, index) => number > (this.#order[index + 1] ?? Infinity));
    if (early !== undefined) this.#violations.push(`line ${early} has arrived before earlier lines`);
  }
}
