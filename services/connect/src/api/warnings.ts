/** One thing that an operator does to end a warning. */
export interface RepairStep {
  /** A statement for the connector's database, `KEY=VALUE` for its settings, a shell command, or an instruction. */
  readonly kind: 'sql' | 'setting' | 'command' | 'manual';
  /** The statement, the setting, the command or the instruction. */
  readonly text: string;
}

/** A lasting problem that does not stop a connector, such as a copy that differs from its source. */
export interface Warning {
  /** Identifies the problem among those of the connector. */
  readonly id: string;
  /** Names what is affected, and the cause. */
  readonly message: string;
  /** What to do, in this order. A warning without steps and without `repair` ends by itself. */
  readonly steps?: readonly RepairStep[] | undefined;
  /** The tables or topics to copy again after the steps. An empty list stands for all. */
  readonly repair?: readonly string[] | undefined;
}

/** Data that a connector has skipped, cannot read, or could not pass on unchanged. */
export interface Gap {
  /** A fixed name of the cause, such as `unreadable-file`. The gaps of one cause share a warning. */
  readonly id: string;
  /** What is missing and why, such as `lines were deleted before they were read`. */
  readonly message: string;
  /** Where, such as a file or a range of offsets. It identifies the gap, so a later gap needs another text. */
  readonly place: string;
  /** What to do. The worker adds the command that dismisses the warning. */
  readonly steps?: readonly RepairStep[] | undefined;
}

/** The warnings in the status of a connector. All its tasks share them, and they survive restarts. */
export interface Warnings {
  /** Stores and logs a warning, which replaces one with the same id. Repeating the call is cheap. */
  raise(warning: Warning): Promise<void>;
  /** Ends a warning if it exists. */
  clear(id: string): Promise<void>;
  /**
   * Adds a gap to the status, where it stays until it is dismissed or cleared. Call it before you pass the gap: the
   * worker stores it before any later offset. A place that has been reported is ignored, also after a dismissal.
   */
  reportGap(gap: Gap): void;
  /** Ends a gap of this task whose data has been read after all. Without `place`, it ends all gaps of the cause. */
  clearGap(id: string, place?: string): void;
  /** Returns the stored warnings, except those of gaps. */
  list(): Promise<readonly Warning[]>;
}
