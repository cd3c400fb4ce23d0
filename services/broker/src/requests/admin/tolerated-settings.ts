import { defineConfig } from '@naru/config';
import type { broker } from '@naru/rpc';
import type { BrokerValues } from '../../config/group-bounds.ts';
import { configProblem } from '../../controller/core/topic-config-change.ts';
import type { ConfigOverrides } from '../../metadata/metadata-image.ts';
import { groupBoundsError, groupConfigDefinition } from './group-configs.ts';

const limited = { type: 'int', doc: 'the nearest limit applies' } as const;

/**
 * The values that release 0.3.0 accepted for share groups. Scripts that set them must keep working, although Kafka
 * rejects some. `doc` says what `shareSettingsReader` makes of a value that cannot apply.
 */
const tolerated = defineConfig({
  'share.session.timeout.ms': { ...limited, min: 1 },
  'share.heartbeat.interval.ms': { ...limited, min: 1 },
  'share.record.lock.duration.ms': { ...limited, min: 1_000 },
  'share.delivery.count.limit': { ...limited, min: 2 },
  'share.partition.max.record.locks': { ...limited, min: 100 },
  'share.auto.offset.reset': {
    type: 'string',
    refuse: (value) => (/^by_duration:P.+$/.test(value) ? undefined : 'it is not a duration'),
    doc: 'the default applies',
  },
  'errors.deadletterqueue.topic.name': { type: 'string', doc: 'dead records wait until it is corrected' },
});

/** Returns a warning for each invalid setting that is stored nevertheless, by the name of the setting. */
export function toleratedSettings(
  resource: broker.ConfigResource,
  set: ConfigOverrides,
  brokerValues: BrokerValues,
): ReadonlyMap<string, string> {
  const warnings = new Map<string, string>();
  if (resource.type !== 'group' || brokerValues['group.share.strict.settings.enable']) return warnings;
  for (const [name, { doc }] of Object.entries(tolerated.settings)) {
    const value = set.get(name);
    if (value === undefined) continue;
    const one = new Map([[name, value]]);
    if (configProblem(tolerated, one) !== undefined) continue;
    const problem = groupBoundsError(one, brokerValues) ?? configProblem(groupConfigDefinition, one);
    if (problem !== undefined) warnings.set(name, `${problem}; the value is accepted, but ${doc}.`);
  }
  return warnings;
}
