/** The properties in which Naru's Grafana dashboards differ. `grafana.ts` adds the common properties. */
export interface Dashboard {
  /** Used in the URL and in the file name of the dashboard. */
  readonly name: string;
  readonly title: string;
  readonly variables: readonly Variable[];
  /** Panels of one row have the same height and share its width. */
  readonly rows: readonly (readonly Panel[])[];
}

/** A selector at the top of the dashboard. Queries refer to it as `$name`. */
export interface Variable {
  readonly name: string;
  readonly label: string;
  /** The arguments of `label_values(…)`, which provides the values. */
  readonly values: string;
}

/**
 * - `stat`: the current number;
 * - `graph`: over time;
 * - `stack`: over time, on top of each other, for parts of a whole;
 * - `table`: the current series with their labels.
 */
export type PanelKind = 'stat' | 'graph' | 'stack' | 'table';

export interface Panel {
  readonly kind: PanelKind;
  readonly title: string;
  /** Explains the values, and what to check if they are abnormal. Grafana shows it next to the title. */
  readonly help?: string;
  /** Name of the unit in Grafana. */
  readonly unit: Unit;
  /** Legend → PromQL. `{{instance}}` in a legend is the value of that label. Queries run for each cluster. */
  readonly queries: Readonly<Record<string, string>>;
  /** The thresholds at which the panel changes from green to orange or red. `isLowBad` reverses the direction. */
  readonly warnAt?: number;
  readonly badAt?: number;
  readonly isLowBad?: boolean;
  /** Texts to display instead of numbers. */
  readonly texts?: Readonly<Record<number, string>>;
}

/** `short`: a number with k, M, G. `Bps`: bytes per second. `percentunit`: 0 to 1 as percent. */
export type Unit = 'short' | 'bytes' | 'Bps' | 's' | 'ms' | 'reqps' | 'percentunit' | 'none';
