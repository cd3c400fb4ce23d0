import { peerMethods, type replication } from '@naru/rpc';
import { type Clock, heapShares } from '@naru/runtime';
import type { Neighbour, Neighbours } from '../memory/admission.ts';
import type { MemoryBudget } from '../memory/budget.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { PeerChannels } from '../replication/peer-channels.ts';
import type { CoordinatorSurvey } from './conditions/coordinator-survey.ts';

/** A report that is not renewed expires, so that a silent node cannot cause refusals forever. */
const validMs = 15_000;
const renewalMs = 5_000;
/** A report is sent early when it has changed by this share of the budget, and not at all if it says less. */
const notableShare = 0.005;
/** The coordinators are asked about their memory whenever the metadata has grown by this much. */
const surveyBytes = 1_048_576;

export interface MemoryNeighboursOptions {
  readonly brokerId: number;
  readonly budget: MemoryBudget;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly image: () => MetadataImage;
  readonly peers: Pick<PeerChannels, 'call'>;
  readonly coordinators: Pick<CoordinatorSurvey, 'ask'>;
}

interface Report {
  readonly share: number;
  readonly failoverBytes: number;
  readonly atMs: number;
}

const noReport: Report = { share: 0, failoverBytes: 0, atMs: 0 };

/** Exchanges the state of the budget with the other nodes. The brokers of a young cluster send nothing. */
export class MemoryNeighbours {
  readonly #options: MemoryNeighboursOptions;
  readonly #received = new Map<number, Report & Neighbour>();
  readonly #sent = new Map<number, Report>();
  #isAsking = false;
  #survey: { metadataBytes: number; atMs: number; full?: string | undefined } = { metadataBytes: 0, atMs: 0 };

  constructor(options: MemoryNeighboursOptions) {
    this.#options = options;
  }

  /** Serves `ReportMemory`. */
  receive(report: replication.ReportMemoryRequest): replication.ReportMemoryResponse {
    const { clock, image } = this.#options;
    const { brokerId, failoverBytes, limitBytes, roomBytes } = report;
    const share = report.usedPermille / 1_000;
    this.#received.set(brokerId, {
      name: `broker ${brokerId}`,
      share,
      limitBytes,
      roomBytes,
      failoverBytes,
      atMs: clock.monotonicMs(),
      mayHold: ({ partition, bytes }) =>
        (partition && image().topics.get(partition.topic)?.partitions[partition.index]?.replicas.includes(brokerId)) ??
        !('fetch-sessions' in bytes),
    });
    return {};
  }

  get current(): Neighbours {
    const { clock, image } = this.#options;
    const { full } = this.#survey;
    for (const [id, { atMs }] of this.#received)
      if (clock.monotonicMs() - atMs > validMs || !image().brokers.has(id)) this.#received.delete(id);
    const reports = [...this.#received.values()];
    return {
      failoverBytes: Math.max(0, ...reports.map(({ failoverBytes }) => failoverBytes)),
      brokers: reports.filter(({ share }) => share > 0),
      fullCoordinator: full && `the coordinator at ${full}`,
    };
  }

  send(bySuccessor: ReadonlyMap<number, number>): void {
    const { brokerId, budget, clock, image, peers } = this.#options;
    const share = budget.demands('tell-neighbours') ? Math.min(budget.share, 1) : 0;
    const atMs = clock.monotonicMs();
    for (const id of image().brokers.keys()) {
      const failoverBytes = bySuccessor.get(id) ?? 0;
      const differsFrom = (other: Report): boolean =>
        Math.abs(share - other.share) + Math.abs(failoverBytes - other.failoverBytes) / budget.limitBytes >=
        notableShare;
      const last = this.#sent.get(id) ?? noReport;
      if (id === brokerId || !(differsFrom(last) || (differsFrom(noReport) && atMs - last.atMs >= renewalMs))) continue;
      this.#sent.set(id, { share, failoverBytes, atMs });
      const sizes = { limitBytes: Math.floor(budget.limitBytes), roomBytes: Math.max(0, Math.floor(budget.roomBytes)) };
      const report = { brokerId, usedPermille: Math.ceil(1_000 * share), failoverBytes, ...sizes };
      // The next renewal replaces a report that was lost.
      peers.call(id, peerMethods.reportMemory, report, renewalMs).catch(() => {});
    }
  }

  /** The coordinators hold only metadata, so they are asked while it grows, and while one of them is full. */
  async askCoordinators(): Promise<void> {
    const { budget, clock, coordinators } = this.#options;
    const metadataBytes = budget.bytesOf('partitions') + budget.bytesOf('settings');
    const { full, atMs } = this.#survey;
    const { unreportedBytes, fullest } = budget.coordinators;
    const hasChanged = Math.max(Math.abs(metadataBytes - this.#survey.metadataBytes), unreportedBytes) >= surveyBytes;
    const refuses = full !== undefined || fullest.share >= heapShares.tight;
    if (this.#isAsking || (!hasChanged && (!refuses || clock.monotonicMs() - atMs < renewalMs))) return;
    this.#survey = { metadataBytes, atMs: clock.monotonicMs(), full };
    this.#isAsking = true;
    const asked = await coordinators.ask();
    this.#isAsking = false;
    const reports = asked.flatMap(({ address, status }) => {
      const { memoryNeededBytes: neededBytes = 0, memoryLimitBytes: limitBytes } = status?.health ?? {};
      return limitBytes ? { name: `the coordinator at ${address}`, neededBytes, limitBytes } : [];
    });
    budget.coordinators.update(reports, unreportedBytes);
    this.#survey.full = asked.find(({ status }) =>
      status?.health?.conditions.some(({ name }) => name === 'memory-full'),
    )?.address;
  }
}
