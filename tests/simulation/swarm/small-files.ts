import type { SeededRandom } from '@naru/runtime/simulated';
import { pick } from './parameters.ts';
import type { Scene } from './scene.ts';

/** No record depends on these files. */
const dispensable = /\/(replication-offset-checkpoint|meta\.properties|\.kafka_cleanshutdown|log-manifest)$/;

/**
 * Changes a number or an id in a small file of one broker's data directory, while the broker is running or down (row
 * 64). A wrong state makes its log damaged. The other files must have no effect, because the broker never trusts one
 * of them alone.
 */
export function damageSmallFile(scene: Scene): boolean {
  const { world, random, atlas, report, after, durationMs } = scene;
  const { host } = atlas;
  const { disk } = world.node(host);
  const files = [...disk.files().keys()];
  const states = files.filter((path) => path.endsWith('/log-state') && atlas.mayDamage(world, path));
  const paths = states.length > 0 && random.chance(0.5) ? states : files.filter((path) => dispensable.test(path));
  if (paths.length === 0 || atlas.isUnmounted) return false;
  if (random.chance(0.7) && world.node(host).alive) {
    world.kill(host);
    after(durationMs, () => world.start(host));
  }
  const path = pick(paths, random);
  const content = Buffer.from(disk.contentOf(path));
  const [at, character] = wrongCharacter(content.toString('latin1'), random);
  if (at === undefined) return false;
  content.write(character, at, 'latin1');
  disk.writeAtRest(path, content);
  if (paths === states) atlas.damaged.add(path);
  report(`${host} ${path} has ${character} at ${at}`);
  return true;
}

/** The position and the replacement of a digit, or in a file with an id of any character of it. */
function wrongCharacter(text: string, random: SeededRandom): readonly [number | undefined, string] {
  if (/_?id[:=] ?[\w-]{22}\n$/.test(text))
    return [text.length - 23 + random.nextInt(22), String.fromCharCode(33 + random.nextInt(90))];
  const digits = Array.from(text.matchAll(/\d/g), ({ index }) => index);
  return [digits.length === 0 ? undefined : pick(digits, random), String(random.nextInt(10))];
}
