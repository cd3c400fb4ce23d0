/** Fixed-size windows. They overlap if `advance` is smaller than `size`. All times are in milliseconds. */
export interface TimeWindows {
  readonly kind: 'time';
  readonly size: number;
  /** The interval between the starts of consecutive windows. */
  readonly advance: number;
  /** How long a window accepts late records after its end. */
  readonly grace: number;
}

/** A window for each group of records that are at most `difference` apart. */
export interface SlidingWindows {
  readonly kind: 'sliding';
  readonly difference: number;
  readonly grace: number;
}

/** Windows of activity that are separated by gaps of inactivity. */
export interface SessionWindows {
  readonly kind: 'session';
  readonly gap: number;
  readonly grace: number;
}

/** The maximum time difference between the records of a stream-stream join. */
export interface JoinWindows {
  /** The maximum time by which the right record may precede the left record. */
  readonly before: number;
  /** The maximum time by which the right record may follow the left record. */
  readonly after: number;
  readonly grace: number;
}
