import { type Manifest, ofKind, type StatefulSet, selects } from './manifests.ts';
import { type Pod, podsOf } from './pod-template.ts';

/** The resources that one kustomization deploys. */
export interface Deployment {
  readonly manifests: readonly Manifest[];
  readonly brokers: StatefulSet;
  readonly coordinators: StatefulSet;
  readonly brokerPods: readonly Pod[];
  readonly coordinatorPods: readonly Pod[];
  /** The pods of Connect and of the schema registry. */
  readonly servicePods: readonly Pod[];
}

export function deploymentOf(manifests: readonly Manifest[]): Deployment {
  const setOf = (component: string): StatefulSet => {
    const labels = { 'app.kubernetes.io/component': component };
    const set = ofKind<StatefulSet>(manifests, 'StatefulSet').find(({ spec }) => {
      return selects(labels, spec.template.metadata.labels);
    });
    if (set === undefined) throw new Error(`there is no StatefulSet of a ${component}`);
    return set;
  };
  const [brokers, coordinators] = [setOf('broker'), setOf('coordinator')];
  const zoneOf = (number: number): string => `zone-${number}`;
  return {
    manifests,
    brokers,
    coordinators,
    brokerPods: podsOf(brokers, manifests, zoneOf),
    coordinatorPods: podsOf(coordinators, manifests, zoneOf),
    servicePods: ['StatefulSet', 'Deployment']
      .flatMap((kind) => ofKind<StatefulSet>(manifests, kind))
      .filter((set) => set !== brokers && set !== coordinators)
      .flatMap((set) => podsOf(set, manifests, zoneOf)),
  };
}

/** Returns one line for each violation. */
export type Rule = (deployment: Deployment) => readonly string[];
