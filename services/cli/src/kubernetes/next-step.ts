import type { Node, NodeSet } from './nodes.ts';
import { type AskNode, safeToStop } from './restart-check.ts';

export type Step =
  | { readonly kind: 'done' }
  | { readonly kind: 'wait'; readonly reason: string }
  /**
   * `replace` deletes a pod that serves nothing, `restart` evicts one that is safe to stop, and `check` compares the
   * cluster with its state before the restart of the node.
   */
  | { readonly kind: 'replace' | 'restart' | 'check' | 'fail'; readonly node: Node };

/**
 * Decides from the current state alone, so that a repeated command continues an interrupted rollout. `unchecked` names
 * the pods whose restart has not passed the check yet. See row 112.
 */
export async function nextStep(
  sets: readonly NodeSet[],
  ask: AskNode,
  unchecked: readonly string[] = [],
): Promise<Step> {
  if (!sets.every(({ isObserved }) => isObserved))
    return { kind: 'wait', reason: 'Kubernetes has not processed the StatefulSets yet' };
  const nodes = sets.flatMap((set) => set.nodes);
  // The new template may be the correction that such a node needs.
  const idle = nodes.find(({ state, isOutdated }) => isOutdated && (state === 'starting' || state === 'crashing'));
  if (idle !== undefined) return { kind: 'replace', node: idle };
  const crashing = nodes.find(({ state }) => state === 'crashing');
  if (crashing !== undefined) return { kind: 'fail', node: crashing };
  for (const set of sets) {
    const outdated = set.nodes.filter(({ state, isOutdated }) => isOutdated && state !== 'stopped');
    const suspect = set.nodes.find(({ name, state }) => unchecked.includes(name) && state === 'ready');
    // A node that is not ready may be the cause of what the check finds, so it receives its correction first.
    const next = suspect !== undefined && outdated.every(({ state }) => state === 'ready') ? suspect : undefined;
    if (next?.isOutdated === false) return { kind: 'check', node: next };
    if (outdated.length > 0) {
      const node = await safeToStop(set, next === undefined ? outdated : [next], ask);
      return typeof node === 'string' ? { kind: 'wait', reason: node } : { kind: 'restart', node };
    }
    const unready = set.nodes.find(({ state }) => state !== 'ready');
    if (unready !== undefined) return { kind: 'wait', reason: unready.description };
  }
  return { kind: 'done' };
}
