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

/** The warnings in the status of a connector. All its tasks share them, and they survive restarts. */
export interface Warnings {
  /** Stores and logs a warning, which replaces one with the same id. Repeating the call is cheap. */
  raise(warning: Warning): Promise<void>;
  /** Ends a warning if it exists. */
  clear(id: string): Promise<void>;
  /** Returns the stored warnings. */
  list(): Promise<readonly Warning[]>;
}
