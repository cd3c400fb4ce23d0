import type { Steps, TurnScheduler } from '@naru/runtime';
import type { HostedPartition } from '../../replication/hosted-partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';

const replicasPerStep = 200;

/**
 * Returns a function for the replicas that are damaged or below their minimum ISR. It starts a search if any replica
 * has changed. While a search takes several turns, it returns the previous result without the replicas that have
 * recovered. Otherwise one observation would count for two checks, and a brief problem would be reported after its end.
 */
export function replicaSurvey(replicas: ReplicaManager, scheduler: TurnScheduler): () => readonly HostedPartition[] {
  let troubled: readonly HostedPartition[] = [];
  let revision = -1;
  let isSearching = false;
  function* search(): Steps {
    const found: HostedPartition[] = [];
    let count = 0;
    for (const hosted of replicas.hosted) {
      if (isTroubled(hosted)) found.push(hosted);
      if (++count % replicasPerStep === 0) yield;
    }
    [troubled, isSearching] = [found, false];
  }
  return () => {
    if (isSearching || revision === replicas.revision) return troubled;
    [revision, isSearching] = [replicas.revision, true];
    void scheduler.run(search());
    if (isSearching) troubled = troubled.filter(isTroubled);
    return troubled;
  };
}

function isTroubled({ isDamaged, partition }: HostedPartition): boolean {
  return isDamaged || partition?.state.leader?.isUnderMinInSync === true;
}
