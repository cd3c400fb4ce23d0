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

/** Keeps the data of a new node in the mounted volume. Throws `ConfigError` if that volume is not writable. */
export function withDataInVolume(given: ConfigInput, files: ContainerFiles): Rewritten {
  const placed = place(given, files);
  // Releases before 0.7.0 did not see a volume behind a link, and may have put the data into another volume.
  const { settings, movedTo } = place(given, { ...files, realPath: (path) => path });
  if (movedTo === undefined || movedTo === placed.movedTo || !files.hasData(movedTo)) return placed;
  return { settings, remarks: [`the data stays in ${movedTo}, because the configured volume has none`] };
}

function place(given: ConfigInput, files: ContainerFiles): Rewritten & { readonly movedTo?: string } {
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
  const directory = records.find(isKept) ?? directoryInVolume(mounts, files, named.length === 0);
  // A node must never appear to lose its records because it has changed its directory.
  const hasData = [...outside, ...(directory && !files.hasData(directory) ? metadata : [])].some(files.hasData);
  if (directory === undefined || hasData || records.length > 1) {
    const fix = directory && hasData ? `stop the node and move the data to ${directory}` : 'mount one there';
    return { settings, remarks: [`${problem}, so the data is lost with the container; to keep it, ${fix}`] };
  }
  if (!metadata.every(isKept)) delete settings['metadata.log.dir'];
  const remarks = [`${problem}, so the data is in ${directory}`];
  return { settings: { ...settings, 'log.dirs': directory }, remarks, movedTo: directory };
}

function directoryInVolume(
  mounts: ReadonlyMap<string, boolean>,
  files: ContainerFiles,
  isDefault: boolean,
): string | undefined {
  const mounted = usualVolumes.filter(([mountPoint]) => mounts.get(mountPoint));
  const directoryOf = ([mountPoint, subdirectory = '']: (typeof mounted)[number]) =>
    posix.join(mountPoint, subdirectory);
  const chosen =
    mounted.find((one) => files.hasData(directoryOf(one))) ?? mounted.find(([path]) => files.isWritable(path));
  if (chosen !== undefined) return directoryOf(chosen);
  // Directories that are mounted at /data or /kafka often contain only scripts or samples.
  const [mountPoint] = mounted.find(([path]) => path !== '/data' && path !== '/kafka') ?? [];
  if (mountPoint === undefined || !isDefault || files.hasData(defaultDirectory)) return undefined;
  const fix = "give it to the user 10001 with chown, or set 'user' of the container to its owner";
  throw cannotBeUsed('log.dirs', `the volume at ${mountPoint} is not writable: ${fix}`);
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
