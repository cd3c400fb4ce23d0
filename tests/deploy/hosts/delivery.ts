import { describeFaults, judgeDelivery } from '../../harness/delivery.ts';

/** A record as a consumer received it. */
export interface Delivered {
  readonly partition: number;
  readonly offset: number;
  readonly value: string;
}

/** The clients' view of a stream of increasing numbers. */
export interface Delivery {
  /** Values whose write was acknowledged. */
  readonly acknowledged: ReadonlySet<string>;
  /** The producer's errors for values whose write failed. */
  readonly failures: readonly string[];
  /** In the order in which the consumer received them. */
  readonly read: readonly Delivered[];
}

/** Returns the faults of a delivery. No write may fail, and each partition delivers its values once and in order. */
export function faultsOf({ acknowledged, failures, read }: Delivery): string[] {
  const { lost, duplicated, reordered } = judgeDelivery(acknowledged, read, ({ partition, value }) => ({
    id: value,
    stream: partition,
    sequence: Number(value),
  }));
  const place = ({ partition, offset, value }: Delivered): string =>
    `${value} (partition ${partition}, offset ${offset})`;
  return [
    ...describeFaults({ failed: failures, lost, duplicated: duplicated.map(place), reordered: reordered.map(place) }),
    ...(acknowledged.size === 0 ? ['nothing was acknowledged'] : []),
  ];
}
