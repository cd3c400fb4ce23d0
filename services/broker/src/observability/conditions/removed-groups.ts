import type { Inspection } from '@naru/observability';
import type { IdleGroups } from '../../groups/coordinator/idle-groups.ts';

/** The condition `idle-groups-removed`. */
export function removedGroups(idle: IdleGroups): Inspection {
  const cause = "because too many groups are idle; the broker's log has them";
  return {
    trouble: () => (idle.removed.length > 0 ? `the longest idle groups have lost their offsets, ${cause}` : undefined),
    groups: () =>
      idle.removed.flatMap(({ group, topics, usedMs }) => {
        const name = `group ${group}, idle since ${new Date(usedMs).toISOString()},`;
        return topics.map((topic) => ({ group, topic, text: `${name} has lost its offsets in ${topic}, ${cause}` }));
      }),
  };
}
