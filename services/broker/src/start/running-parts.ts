/** The order in which the parts of a broker go into service. They stop in the reverse order. */
const startOrder = [
  'conditions',
  'disks',
  'audit log',
  'HTTP port',
  'certificates',
  'token keys',
  'logs',
  // Open requests still use the replicas, so the replicas stop after the listeners.
  'replicas',
  // Other brokers can reach this broker until it has left the cluster.
  'listeners',
  'metadata',
  'membership',
  // Closing the connections waits for open requests, so the parts below, which delay requests, stop first.
  'client connections',
  'forwarder',
  'connections to brokers',
  'impairment monitor',
  'slow host monitor',
  'recall',
  'wait for replicas',
  'reports of log ends',
  'controller',
  'groups',
  'transactions',
  'share partitions',
  'scheduled records',
  'remote reads',
  'backup',
  'memory budget',
  'leadership',
] as const;

type PartName = (typeof startOrder)[number];

/** A clean shutdown. */
export interface Shutdown {
  /** The epoch of the incarnation that stops; -1 when it was not registered. */
  readonly brokerEpoch: number;
}

/** `shutdown` is undefined if startup has failed. */
type Stop = (shutdown?: Shutdown) => Promise<void> | void;

/** The parts of a broker that were started, and how to stop each of them. */
export class RunningParts {
  readonly #stops = new Map<PartName, Stop>();

  started(name: PartName, stop: Stop): void {
    this.#stops.set(name, stop);
  }

  async stop(shutdown: Shutdown): Promise<void> {
    for (const stop of this.#inReverse()) await stop(shutdown);
  }

  /** Stops the parts of a failed startup. Further errors are ignored, because they would hide the first error. */
  async abandon(): Promise<void> {
    for (const stop of this.#inReverse()) {
      try {
        await stop();
      } catch {}
    }
  }

  #inReverse(): readonly Stop[] {
    return startOrder.toReversed().flatMap((name) => this.#stops.get(name) ?? []);
  }
}
