import type { ControllerTerm } from '../../controller/controller-term.ts';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { upgradeFor } from '../../metadata/features.ts';
import type { ConfigOverrides } from '../../metadata/metadata-image.ts';

/**
 * An empty policy keeps all records. An older broker would apply its default instead and delete them, so such a change
 * is refused until all brokers are upgraded, including those that are stopped.
 */
export async function unlessPolicyIsUnknown<Done>(
  term: ControllerTerm,
  set: ConfigOverrides,
  change: () => Promise<Done>,
): Promise<Done | Refusal> {
  const name = ['cleanup.policy', 'log.cleanup.policy'].find((one) => set.get(one)?.replaceAll(',', '').trim() === '');
  if (name === undefined) return change();
  const checked = await term.change(({ image, away }) => {
    const stopped = away.map((id) => [id, { features: image.directories.get(id)?.features ?? {} }] as const);
    const upgrade = upgradeFor(new Map([...stopped, ...image.brokers]), 'empty_cleanup_policy');
    if (upgrade === undefined) return { ok: true, multis: [] };
    return refuse('INVALID_CONFIG', `An empty ${name} needs ${upgrade}. Until then, set the retention to -1.`);
  });
  return checked.ok ? change() : checked;
}
