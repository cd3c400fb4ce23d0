import { type GroupProblem, type Probe, quoted } from '@naru/observability';
import type { shareState } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import type { RemovalGate } from '../../replication/removal/removal-gate.ts';
import { shown } from './condition-text.ts';

/** The condition `retention-held`. */
export function heldRetention(gate: Pick<RemovalGate, 'held'>): Probe {
  return {
    trouble: () => {
      const names = gate.held.map(([{ topic, partition }]) => `${topic}-${partition}`);
      if (names.length === 0) return undefined;
      return `a share group keeps records of ${shown(names)} beyond the default retention; 'naru doctor' names the group and the command that releases them`;
    },
    groups: () => {
      const holds = gate.held.flatMap(([{ topic }, own]) => own.map((hold) => ({ ...hold, topic })));
      return Array.from(groupBy(holds, ({ topic, groupId }) => `${topic}/${groupId}`).values(), problemOf);
    },
  };
}

function problemOf(holds: readonly (shareState.JobHold & { readonly topic: string })[]): GroupProblem {
  const { groupId: group, topic, isAbandoned } = holds[0]!;
  const places = shown([...new Set(holds.map(({ partition }) => `${topic}-${partition}`))]);
  const deletion = `\`naru share-groups --delete --group ${quoted(group)}\``;
  const expiry = `\`naru configs --alter --topic ${topic} --add-config retention.ms=604800000\``;
  let cause = `it has unfinished jobs; let its workers finish them, or give them up with ${deletion} or ${expiry}`;
  if (isAbandoned)
    cause = `it has had no member for that time, and loses its jobs before a disk fills; start its workers, or run ${deletion}`;
  else if (holds.every(({ isDead }) => isDead))
    cause = `it has dead jobs, which it loses before a disk fills; run \`naru dead-jobs retry --group ${quoted(group)} --all\`, or give them up with ${expiry}`;
  return {
    group,
    topic,
    text: `share group ${group} keeps records of ${places} beyond the default retention: ${cause}`,
  };
}
