// Each Kafka image keeps its data at another path, and many Compose files mount their volume at the wrong one.
import { posix } from 'node:path';
import { type ConfigInput, cannotBeUsed } from '@naru/config';
import { itemsOf, type Rewritten, textOf } from './kafka-forms.ts';

/** The file system of the container in which the server runs. */
export interface ContainerFiles {
  /** The content of `/proc/self/mountinfo`. */
  readonly mountInfo: string;
  readonly workingDirectory: string;
  /** Whether a node has already used the directory. */
  hasData(directory: string): boolean;
  isEmpty(directory: string): boolean;
  isWritable(directory: string): boolean;
  /** Resolves the symbolic links in an absolute path, whose last parts need not exist. */
  realPath(path: string): string;
}

const defaultDirectory = '/var/lib/kafka/data';

/** The usual mount points of a volume for data, in the order of preference, each with the data directory in it. */
const usualVolumes: readonly (readonly [mountPoint: string, subdirectory?: string])[] = [
  [defaultDirectory],
  ['/bitnami/kafka/data'],
  ['/bitnami/kafka', 'data'],
  ['/bitnami', 'kafka/data'],
  ['/tmp/kraft-combined-logs'],
  ['/tmp/kafka-logs'],
  // The image's anonymous volume hides the subdirectory `data`.
  ['/var/lib/kafka', 'naru'],
  ['/kafka', 'naru'],
  ['/data', 'naru'],
];

const otherPurposes = /^\/(etc|run|var\/run|var\/log)\/|\/logs$|backup|cert|conf|plugin|script|secret|ssl|tls/;

/** Keeps the data of a new node in the mounted volume. Throws `ConfigError` if the node cannot use that volume. */
export function withDataInVolume(given: ConfigInput, files: ContainerFiles): Rewritten {
  const placed = place(given, files);
  // Releases before 0.7.0 did not see a volume behind a link, and may have put the data into another volume.
  const { settings, movedTo } = place(given, { ...files, realPath: (path) => path });
  if (movedTo !== undefined && movedTo !== placed.movedTo && files.hasData(movedTo))
    return { settings, remarks: [`the data stays in ${movedTo}, because the configured volume has none`] };
  if (placed.refusal !== undefined) throw cannotBeUsed('log.dirs', placed.refusal);
  return placed;
}

interface Placement extends Rewritten {
  readonly movedTo?: string;
  readonly refusal?: string;
}

function place(given: ConfigInput, files: ContainerFiles): Placement {
  const mounts = mountsOf(files.mountInfo);
  const isKept = (directory: string): boolean => {
    let path = files.realPath(posix.resolve(files.workingDirectory, directory));
    while (path !== '/' && !mounts.has(path)) path = posix.dirname(path);
    return path !== '/' && mounts.get(path) === true;
  };
  const named = itemsOf(given, textOf(given, 'log.dirs') === '' ? 'log.dir' : 'log.dirs');
  const records = named.length === 0 ? [defaultDirectory] : named;
  const metadata = itemsOf(given, 'metadata.log.dir');
  const outside = [...new Set([...records, ...metadata])].filter((directory) => !isKept(directory));
  const settings: Record<string, unknown> = { ...given, 'log.dirs': records.join(',') };
  if (outside.length === 0) return { settings, remarks: [] };
  const problem = `no volume is mounted at ${outside.join(' and ')}`;
  const directory = records.find(isKept) ?? directoryInVolume(mounts, files);
  // A node must never appear to lose its records because it has changed its directory.
  const hasData = [...outside, ...(directory && !files.hasData(directory) ? metadata : [])].some(files.hasData);
  if (directory === undefined || hasData || records.length > 1) {
    const loss = `${problem}, so the data is lost with the container`;
    const ofVolume = records.length > 1 ? 'mount one there' : `move the data to ${directory}`;
    const fix = directory === undefined ? fixOfUnusedVolume(mounts, files) : ofVolume;
    if (fix !== undefined) return { settings, remarks: [], refusal: `${loss}; to keep it, ${fix}` };
    return { settings, remarks: [`${loss}; to keep it, mount one there`] };
  }
  if (!metadata.every(isKept)) delete settings['metadata.log.dir'];
  const remarks = [`${problem}, so the data is in ${directory}`];
  return { settings: { ...settings, 'log.dirs': directory }, remarks, movedTo: directory };
}

function directoryInVolume(mounts: ReadonlyMap<string, boolean>, files: ContainerFiles): string | undefined {
  const mounted = usualVolumes.filter(([mountPoint]) => mounts.get(mountPoint));
  const directoryOf = ([mountPoint, subdirectory = '']: (typeof mounted)[number]) =>
    posix.join(mountPoint, subdirectory);
  const chosen =
    mounted.find((one) => files.hasData(directoryOf(one))) ?? mounted.find(([path]) => files.isWritable(path));
  return chosen && directoryOf(chosen);
}

/** Undefined unless a volume is evidently meant for the data. Without one, the user expects to lose it. */
function fixOfUnusedVolume(mounts: ReadonlyMap<string, boolean>, files: ContainerFiles): string | undefined {
  // Directories that are mounted at /data or /kafka often contain only scripts or samples.
  const isUsual = (path: string): boolean =>
    path !== '/data' && path !== '/kafka' && usualVolumes.some(([mountPoint]) => mountPoint === path);
  const isForData = (path: string): boolean =>
    /data|kafka|naru/.test(path) && !otherPurposes.test(path) && (files.isEmpty(path) || files.hasData(path));
  const [path] = [...mounts].find(([path, isChosen]) => isChosen && (isUsual(path) || isForData(path))) ?? [];
  if (path === undefined) return undefined;
  if (files.isWritable(path)) return `set log.dirs (KAFKA_LOG_DIRS) to the volume at ${path}`;
  const fix = "give it to the user 10001 with chown, or set 'user' of the container to its owner";
  return `make the volume at ${path} writable: ${fix}`;
}

/** Returns for each mount point whether the user has chosen it. An anonymous volume has a random hexadecimal name. */
function mountsOf(mountInfo: string): ReadonlyMap<string, boolean> {
  return new Map(
    mountInfo.split('\n').map((line) => {
      const [, , , source = '', target = ''] = line.split(' ');
      const path = target.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)));
      // A container with a read-only root usually has a tmpfs at /tmp, which is not meant for the data.
      const isScratch = path === '/tmp' && line.includes(' - tmpfs ');
      return [path, !isScratch && !/\/[0-9a-f]{64}\/_data$|\/volumes\/[0-9a-f]{64}$/.test(source)];
    }),
  );
}
