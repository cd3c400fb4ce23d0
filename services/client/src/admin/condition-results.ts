/** The broker that `describeConditions` asks. An address also reaches a broker that is no longer registered. */
export interface ConditionsQuery {
  /** The id of the broker, or its address. */
  readonly broker: number | { readonly host: string; readonly port: number };
  /** Only the broker's conditions that can delay a move of replicas. Default: false. */
  readonly movesOnly?: boolean | undefined;
}

/** The current problems of one node. */
export interface NodeConditions {
  /** `broker` or `coordinator`. */
  readonly kind: string;
  readonly id: number;
  /** The severity is `error` or `warning`. The condition reference of the manual lists the names. */
  readonly conditions: readonly { readonly name: string; readonly severity: string; readonly text: string }[];
}

/** The result of `describeConditions`. */
export interface ConditionsDescription {
  /** The broker, followed by the coordinators that have responded to it. */
  readonly nodes: readonly NodeConditions[];
  /** The clock of the broker, in milliseconds since the epoch. */
  readonly timeMs: number;
  /** The version of the broker's time zone rules, such as `2026e`. */
  readonly timeZoneData?: string | undefined;
}
