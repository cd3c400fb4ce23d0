import type { Admin, FeatureUpdate } from '@naru/client';
import type { Command } from '../command.ts';
import { bootstrapFlags, controllerFlag, withClient } from '../connection.ts';
import { type FlagValues, keyValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';

const flags = {
  ...bootstrapFlags,
  ...controllerFlag,
  'node-id': { kind: 'value', value: 'broker', doc: 'With describe: the broker to ask' },
  feature: { kind: 'list', value: 'name=level', doc: 'A feature and its new level; with disable, only its name' },
  'release-version': {
    kind: 'value',
    value: 'release',
    doc: 'The release, such as 4.4, that selects metadata.version',
  },
  metadata: { kind: 'value', value: 'release', doc: 'Former name of --release-version', compatibility: 'former' },
  unsafe: { kind: 'switch', doc: 'With downgrade or disable: allow the loss of metadata' },
  'dry-run': { kind: 'switch', doc: 'Check the change without making it' },
} as const;

const actions = ['describe', 'upgrade', 'downgrade', 'disable'] as const;
type Change = Exclude<(typeof actions)[number], 'describe'>;

export const command: Command<typeof flags> = {
  name: 'features',
  summary: "Prints or changes the levels of Kafka's features. Naru supports one level of each feature.",
  usage: `kafka-features.sh --bootstrap-server <host:port> ${actions.join('|')} [flags]`,
  flags,
  actions,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, 1);
    const action = actions.find((name) => name === positional[0]);
    if (action === undefined) throw new UsageError(`specify one of ${actions.join(', ')}`);
    if (action === 'describe') {
      const brokerId = values['node-id'] === undefined ? undefined : wholeNumber('node-id', values['node-id'], 0);
      return withClient(values, {}, (client) => describe(client.admin(), brokerId));
    }
    const updates = updatesOf(action, values);
    return withClient(values, {}, async (client) => {
      await client.admin().updateFeatures(updates, { validateOnly: values['dry-run'] });
      for (const { feature, level } of updates) {
        const change = action === 'disable' ? 'disabled' : `${action}d to ${level}`;
        process.stdout.write(`${feature} ${values['dry-run'] ? 'can be' : 'was'} ${change}.\n`);
      }
      return 0;
    });
  },
};

const metadataVersion = 'metadata.version';

/** The names of the levels of `metadata.version`, from level 1 onwards. Each release has some numbered versions. */
const metadataVersions: readonly string[] = [
  '3.0-IV1',
  ...Object.entries({
    '3.1': 1,
    '3.2': 1,
    '3.3': 4,
    '3.4': 1,
    '3.5': 3,
    '3.6': 3,
    '3.7': 5,
    '3.8': 1,
    '3.9': 1,
    '4.0': 4,
    '4.1': 2,
    '4.2': 2,
    '4.3': 1,
    '4.4': 3,
  }).flatMap(([release, count]) => Array.from({ length: count }, (_, i) => `${release}-IV${i}`)),
];

async function describe(admin: Admin, brokerId: number | undefined): Promise<number> {
  const { epoch, features } = await admin.describeFeatures({ brokerId });
  for (const { name, minLevel, maxLevel, finalizedLevel } of features) {
    const text = (level: number): string =>
      ((name === metadataVersion && metadataVersions[level - 1]) || `${level}`).padEnd(15);
    const supported = `SupportedMinVersion: ${text(minLevel)}  SupportedMaxVersion: ${text(maxLevel)}`;
    const finalized = `FinalizedVersionLevel: ${text(finalizedLevel)}  Epoch: ${epoch ?? '-'}`;
    process.stdout.write(`Feature: ${name.padEnd(40)}  ${supported}  ${finalized}\n`);
  }
  return 0;
}

function updatesOf(action: Change, values: FlagValues<typeof flags>): FeatureUpdate[] {
  const levels =
    action === 'disable'
      ? values.feature.map((feature) => ({ feature, level: 0 }))
      : Object.entries(keyValues('feature', values.feature)).map(([feature, level]) => {
          return { feature, level: wholeNumber('feature', level, 0) };
        });
  const release = values['release-version'] ?? values.metadata;
  if (release !== undefined) levels.push({ feature: metadataVersion, level: levelOfRelease(release) });
  if (levels.length === 0) throw new UsageError(`${action} needs --feature or --release-version`);
  const type = action === 'upgrade' ? 'upgrade' : values.unsafe ? 'unsafe-downgrade' : 'safe-downgrade';
  return levels.map((one) => ({ ...one, type }));
}

/** Accepts `4.4-IV1`, and `4.4` or `4.4.0` for the last version of that release. */
function levelOfRelease(text: string): number {
  const prefix = `${/^(\d+\.\d+)(\.\d+)?$/.exec(text)?.[1]}-`;
  const level = metadataVersions.findLastIndex((name) => name === text || name.startsWith(prefix)) + 1;
  if (level > 0) return level;
  throw new UsageError(`'${text}' is not a release from ${metadataVersions[0]} to ${metadataVersions.at(-1)}`);
}
