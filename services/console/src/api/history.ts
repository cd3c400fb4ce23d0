/** Values at equal intervals, the oldest first. Null marks an interval without a sample. */
export type Series = readonly (number | null)[];

export interface History<Name extends string> {
  /** The time of each value, in milliseconds since the epoch. The times cover up to one hour. */
  readonly timesMs: readonly number[];
  readonly series: Readonly<Record<Name, Series>>;
}

/** Rates per second. */
export type TrafficName = 'bytesIn' | 'bytesOut' | 'recordsIn' | 'recordsOut';

/** `GET history` for the cluster, and `GET history?broker=1` for one broker. */
export type ClusterHistory = History<TrafficName | 'produceMeanMs' | 'produceP99Ms' | 'diskBytes'>;

/** `GET topics/:topic/history`. */
export type TopicHistory = History<TrafficName>;

/** `GET group/history?id=billing`. */
export type GroupHistory = History<'lag'>;

export interface LagTrend {
  readonly direction: 'rising' | 'falling' | 'steady';
  /** The recent change of the lag, in records per second. */
  readonly perSecond: number;
  /** The estimated time until the lag is zero. Null if the group is not catching up. */
  readonly catchUpMs: number | null;
  readonly sparkline: Series;
}
