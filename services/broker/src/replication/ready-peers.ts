import { replicationMethods } from '@naru/rpc';
import { type Timers, within } from '@naru/runtime';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { PeerChannels } from './peer-channels.ts';

export interface ReadyPeersOptions {
  readonly brokerId: number;
  readonly publisher: MetadataPublisher;
  readonly peers: PeerChannels;
  readonly timers: Timers;
}

/** Less than a second, which is the shortest timeout of a Kubernetes probe. */
const timeoutMs = 800;
/** A call that times out makes all other calls avoid its link. */
const callTimeoutMs = 10_000;

/**
 * Returns a function that asks the other brokers whether one of them is ready. The metadata cannot tell, because it is
 * stale without the coordinators. Concurrent callers share one round of calls. See row 113.
 */
export function readyPeerCheck({ brokerId, publisher, peers, timers }: ReadyPeersOptions): () => Promise<boolean> {
  let running: Promise<boolean> | undefined;
  const ask = (id: number): Promise<boolean | undefined> => {
    const response = peers.call(id, replicationMethods.probe, { brokerId, isSuspicious: false }, callTimeoutMs);
    return within(
      { runtime: { timers } },
      timeoutMs,
      response.then(
        ({ isReady }) => isReady,
        () => false,
      ),
    );
  };
  return () => {
    running ??= Promise.all([...publisher.image.brokers.keys()].filter((id) => id !== brokerId).map(ask)).then(
      (answers) => {
        running = undefined;
        return answers.includes(true);
      },
    );
    return running;
  };
}
