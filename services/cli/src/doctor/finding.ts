/** A problem that `naru doctor` has observed directly. */
export interface Finding {
  /** `note` marks a configuration that is acceptable for tests but not for production. */
  readonly severity: 'error' | 'warning' | 'note';
  readonly what: string;
  readonly why: string;
  readonly remedy: string;
  /** The name of the condition, if the finding is one. */
  readonly condition?: string | undefined;
  /** A shell command that ends the problem. */
  readonly command?: string | undefined;
}

export interface Examination {
  /** The items that were checked, one line each. */
  readonly seen: readonly string[];
  readonly findings: readonly Finding[];
  /** The items that could not be checked from this machine, with the reasons. */
  readonly notChecked: readonly string[];
}

export function combined(parts: readonly Examination[]): Examination {
  // A certificate can be found in a node's files, in its conditions and at its port.
  const distinct = new Map(parts.flatMap(({ findings }) => findings).map((finding) => [finding.what, finding]));
  return {
    seen: parts.flatMap(({ seen }) => seen),
    findings: [...distinct.values()].sort((a, b) => rank[a.severity] - rank[b.severity]),
    notChecked: parts.flatMap(({ notChecked }) => notChecked),
  };
}

const rank = { error: 0, warning: 1, note: 2 };

export function isHealthy({ findings }: Examination): boolean {
  return findings.every(({ severity }) => severity === 'note');
}

export function textOf(examination: Examination): string {
  const { seen, findings, notChecked } = examination;
  const blocks = findings.map(
    ({ severity, what, why, remedy, command }) =>
      `${severity}: ${what}\n  why it matters: ${why}\n  what to do: ${remedy}${command ? `\n  run: ${command}` : ''}`,
  );
  const end = isHealthy(examination)
    ? [notChecked.length === 0 ? 'No problems found.' : 'No problems found. Some items were not checked.']
    : [];
  return [...seen, ...notChecked.map((each) => `not checked: ${each}`), ...blocks, ...end]
    .map((each) => `${each}\n`)
    .join('');
}

const namedMax = 5;

/** Lists the first few names, followed by the number of remaining names. */
export function listed(names: readonly string[]): string {
  const more = names.length - namedMax;
  return names.slice(0, namedMax).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/** `1 topic`, `3 topics`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** `1 topic has`, `3 topics have`. */
export function countText(count: number, noun: string): string {
  return `${counted(count, noun)} ${count === 1 ? 'has' : 'have'}`;
}
