/**
 * Damage to many files at once. One file can validate another, so some faults appear only if a segment is wrong and
 * several of its witnesses are gone.
 *
 * A *step* such as `deleted:/data/events-0/*.index` damages all files of a type in one directory, or with an index such
 * as `[-1]` only one of them. An asterisk for the directory's name selects them in all directories beside it. Besides
 * the kinds of `file-damage.ts`, `epoch-bit2` and `offset-bit2` flip that bit in the last batch of a segment. The path
 * of a case is a seed such as `1-23`, or its steps joined by `+`.
 */
import { type DiskImage, SeededRandom } from '@naru/runtime/simulated';
import { dataDirectories } from './cases.ts';
import {
  type Backups,
  changedPaths,
  type DamageKind,
  damaged,
  damageKinds,
  directoryOf,
  typeOf,
  unidentifiedDirectory,
  withBit,
} from './file-damage.ts';
import { victimId } from './history.ts';
import type { Machines } from './machines.ts';

/** Longer than the check of conditions. */
const settlingMs = 2_500;
/** Few enough that most logs rely on their state, so that the damage to their other files matters. */
const damagedStatesShare = 0.3;
const seedPattern = /^\d+-\d+$/;
const stepPattern = /^([a-z-]+?)(\d?):(\/[^[]+)(?:\[(-?\d+)])?$/;

export function isMixedPath(path: string): boolean {
  return seedPattern.test(path) || path.split('+').every((step) => stepPattern.test(step));
}

export function stepsOf(image: DiskImage, path: string): string[] {
  if (!seedPattern.test(path)) return path.split('+');
  const random = new SeededRandom(`mixed ${path}`);
  const pick = <Item>(items: readonly Item[]): Item => items[random.nextInt(items.length)] as Item;
  const steps: string[] = [];
  const kindFor = (type: string): DamageKind =>
    type !== '*.log' && type !== 'log-state' && random.chance(0.5) ? 'deleted' : pick(damageKinds);
  for (const [directory, files] of Map.groupBy(filesOf(image), directoryOf)) {
    const share = pick([0, 0.15, 0.4, 0.8]);
    for (const [type, { length }] of Map.groupBy(files, typeOf)) {
      const isSegment = type === '*.log';
      const target = (): string =>
        `${directory}/${type}${length > 1 ? pick(['', '[-1]', `[${random.nextInt(length)}]`]) : ''}`;
      if (random.chance(isSegment ? 0.6 : type === 'log-state' ? damagedStatesShare : share))
        steps.push(`${kindFor(type)}:${target()}`);
      if (isSegment && random.chance(0.2)) steps.push(`epoch-bit${random.nextInt(3)}:${target()}`);
      if (isSegment && random.chance(0.15)) steps.push(`offset-bit${random.nextInt(5)}:${target()}`);
    }
  }
  for (const name of typesAcrossDirectories(image).keys())
    if (random.chance(0.05)) steps.push(`${kindFor(name.slice(directoryOf(name).length + 1))}:${name}`);
  return steps;
}

/** The files of each type that occurs in several directories with the same parent. */
function typesAcrossDirectories(image: DiskImage): Map<string, string[]> {
  const nested = filesOf(image).filter((path) => directoryOf(directoryOf(path)) !== '');
  const types = Map.groupBy(nested, (path) => `${directoryOf(directoryOf(path))}/*/${typeOf(path)}`);
  return new Map([...types].filter(([, paths]) => new Set(paths.map(directoryOf)).size > 1));
}

/** Applies the steps of a case, and then does what the fault model leaves to the operator. */
export class MixedDamage {
  readonly #machines: Machines;
  readonly #victim: string;
  readonly #steps: readonly string[];

  constructor(machines: Machines, victim: string, path: string) {
    this.#machines = machines;
    this.#victim = victim;
    this.#steps = stepsOf(machines.node(victim).disk.image(), path);
  }

  apply(backups: Backups): void {
    const machines = this.#machines;
    const { disk } = machines.node(this.#victim);
    disk.restore(withSteps(disk.image(), backups, this.#steps, (text) => machines.runLog.write('CASE', text)));
    if (this.#unidentified.length === 0) return;
    machines.expectedExit = unidentifiedDirectory;
    machines.onExpectedExit = () => this.#replaceDisks();
  }

  /** Called when all nodes have been started. */
  async settle(): Promise<void> {
    const machines = this.#machines;
    if (this.#unidentified.length === 0) return;
    await machines.sim.runFor(settlingMs);
    const conditions = machines.brokers.get(victimId)?.conditions ?? [];
    if (conditions.some(({ name }) => name === 'directory-unusable')) this.#replaceDisks();
  }

  /** With a wrong meta.properties and a second wrong copy of its id, a directory looks like another one. */
  get #unidentified(): readonly string[] {
    const has = (path: string): boolean => this.#steps.some((step) => step.endsWith(`:${path}`));
    return dataDirectories.filter(
      (path) => has(`${path}/*.properties`) && (has(`${path}/log-manifest`) || has(`${path}/*.directoryid`)),
    );
  }

  #replaceDisks(): void {
    const machines = this.#machines;
    const { disk } = machines.node(this.#victim);
    machines.expectedExit = undefined;
    machines.kill([this.#victim]);
    const isKept = (path: string): boolean => !this.#unidentified.some((each) => path.startsWith(`${each}/`));
    disk.restore(new Map([...disk.image()].filter(([path]) => isKept(path))));
    machines.start([this.#victim]);
  }
}

function withSteps(
  before: DiskImage,
  backups: Backups,
  steps: readonly string[],
  log: (text: string) => void,
): DiskImage {
  const files = Map.groupBy(filesOf(before), (path) => `${directoryOf(path)}/${typeOf(path)}`);
  const across = typesAcrossDirectories(before);
  return steps.reduce((image, step) => {
    const [, name, bit, type = '', index] = stepPattern.exec(step) ?? [];
    const [all, kind] = [files.get(type) ?? across.get(type), name as DamageKind];
    if (all === undefined) throw new Error(`the disk has no files for ${step}`);
    const paths = index === undefined ? all : all.slice(Number(index)).slice(0, 1);
    const result = bit
      ? paths.reduce(
          (each, path) => withBit(each, path, name === 'offset-bit' ? 'offset' : 'epoch', Number(bit)),
          image,
        )
      : damaged(image, { name: type, paths, kinds: [kind] }, kind, backups);
    log(`${step}: ${changedPaths(image, result).join(' ')}`);
    return result;
  }, before);
}

/** Removes steps for as long as the rest still fails. */
export async function fewestSteps(
  all: readonly string[],
  fails: (steps: string[]) => Promise<boolean>,
): Promise<string[]> {
  let steps = [...all];
  for (let size = steps.length >> 1; size > 0; size >>= 1) {
    for (let at = 0; at < steps.length; ) {
      const rest = steps.toSpliced(at, size);
      if (rest.length > 0 && (await fails(rest))) steps = rest;
      else at += size;
    }
  }
  return steps;
}

function filesOf(image: DiskImage): string[] {
  return [...image].flatMap(([path, entry]) => ('bytes' in entry ? [path] : [])).sort();
}
