/** The rules of docs/concepts/application-code.md, by their headings. */
export const rules = {
  ownership: 'Data is taken when it is handed over',
  retry: 'A retry gets the original input',
  progress: 'Only finished work is committed',
  start: 'The start position is committed',
  closing: 'Closing starts nothing and blames no record',
  slowness: 'Slow code keeps its membership',
  errors: 'An error is reported and affects no other record',
  timers: 'Timers are served during a backlog',
} as const;

export type Rule = keyof typeof rules;

/** A place at which Naru runs an application's code, or takes its data. */
export interface EntryPoint {
  /** The names in the component's surface that belong to it. */
  readonly members: readonly string[];
  /** Why a rule cannot apply. Programs must exercise every other rule. */
  readonly exempt: Readonly<Partial<Record<Rule, string>>>;
}

export interface Component {
  /** The kinds of program that exercise its cells. */
  readonly kinds: readonly string[];
  /** Reads from the source all public members that take or are an application's code. */
  surface(): readonly string[];
  readonly entryPoints: Readonly<Record<string, EntryPoint>>;
}

export const cellName = (entryPoint: string, rule: Rule): string => `${entryPoint}: ${rule}`;

/** The cells that programs must exercise. */
export function cellsOf({ entryPoints }: Component): string[] {
  return Object.entries(entryPoints).flatMap(([name, { exempt }]) =>
    (Object.keys(rules) as Rule[]).filter((rule) => !(rule in exempt)).map((rule) => cellName(name, rule)),
  );
}
