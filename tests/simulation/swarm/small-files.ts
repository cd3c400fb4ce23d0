import type { SeededRandom } from '@naru/runtime/simulated';
import { pick } from './parameters.ts';
import type { Scene } from './scene.ts';
import type { World } from './world.ts';

const logStarts = '/data/log-start-offset-checkpoint';
const recoveryPoints = '/data/recovery-point-offset-checkpoint';

/**
 * Changes a number or an id in a small file of one broker's data directory, while the broker is running or down (row
 * 64). This must have no effect, because the broker never trusts such a file alone.
 */
export function damageSmallFile(scene: Scene): boolean {
  const { world, random, atlas, report, after, durationMs } = scene;
  const { host } = atlas;
  const { disk } = world.node(host);
  const paths = [...disk.files().keys()].filter((path) => isSmall(path) && (path !== recoveryPoints || mayLose(world)));
  const logs = paths.flatMap((path) => /^\/data\/(.+)-(\d+)\/partition\.metadata$/.exec(path)?.slice(1) ?? []);
  if (logs.length === 0 || atlas.isUnmounted) return false;
  if (random.chance(0.7) && world.node(host).alive) {
    world.kill(host);
    after(durationMs, () => world.start(host));
  }
  const path = random.chance(0.5) ? logStarts : pick(paths, random);
  const before = disk.files().has(path) ? Buffer.from(disk.contentOf(path)).toString('latin1') : '';
  const at = 2 * random.nextInt(logs.length / 2);
  // Logs start at 0 in these runs, so the file has no entry that could be changed. Write a wrong one.
  const wrongStart = `0\n1\n${logs[at]} ${logs[at + 1]} ${1 + random.nextInt(500)}\n`;
  const content = path === logStarts ? wrongStart : withWrongCharacter(before, random);
  disk.writeAtRest(path, Buffer.from(content, 'latin1'));
  atlas.damagedSmallFiles.add(path);
  report(`${host} ${path} ${JSON.stringify(content)} instead of ${JSON.stringify(before)}`);
  return true;
}

function isSmall(path: string): boolean {
  return /(-checkpoint|\/partition\.metadata|\/meta\.properties|\/\.kafka_cleanshutdown)$/.test(path);
}

/**
 * Whether the run may lose the recovery points. Without them a broker cannot distinguish damage to a log from a loss of
 * power, and `FaultAtlas` needs them, so the run must have neither.
 */
function mayLose({ parameters }: World): boolean {
  const mayDamage = parameters.topics.some(({ minInSync, replicas }) => minInSync >= 2 && replicas >= 3);
  return !mayDamage && !parameters.topics.every(({ flushBeforeAck }) => flushBeforeAck);
}

/** Replaces one digit, or in a file with an id any character of it. */
function withWrongCharacter(text: string, random: SeededRandom): string {
  const id = /_?id[:=] ?([\w-]{22})\n$/.exec(text);
  if (id !== null)
    return replaceAt(text, text.length - 23 + random.nextInt(22), String.fromCharCode(33 + random.nextInt(90)));
  const digits = [...text].flatMap((character, i) => (/\d/.test(character) ? [i] : []));
  return digits.length === 0 ? text : replaceAt(text, pick(digits, random), String(random.nextInt(10)));
}

function replaceAt(text: string, at: number, character: string): string {
  return text.slice(0, at) + character + text.slice(at + 1);
}
