/** Decides which stages a release repeats after a late repair. */
import { gates, type Stage } from './gates.ts';
import { changedSince, commitsFrom } from './git.ts';
import { root } from './programs.ts';
import { Results } from './results.ts';
import { selectedTests, stagesFor } from './selection.ts';

/** The stages that have not passed from `commit` on, or that a change since their last run concerns. */
export function neededAfterRepair(commit: string): Stage[] {
  const selections = new Map<string, readonly Stage[]>();
  const selectedSince = (base: string): readonly Stage[] => {
    const selected = selections.get(base) ?? stagesFor(changedSince(base, root));
    selections.set(base, selected);
    return selected;
  };
  // The gate has every test file, but not every check that a change selects.
  const further = selectedSince(commit).filter(
    ({ name }) => name !== selectedTests && !gates.release.some((stage) => stage.name === name),
  );
  const [results, commits] = [new Results(root), commitsFrom(commit, root)];
  return [...gates.release, ...further].filter((stage) => {
    const last = results.passed(stage, commits);
    return last === undefined || mustRepeat(stage, selectedSince(last.commit.replace(/\+.*/, '')));
  });
}

/** Whether a stage belongs to `.ci/run`, is one of the `selected` stages, or has one of their test files. */
export function mustRepeat({ name, files = [] }: Stage, selected: readonly Stage[]): boolean {
  return [...gates['pull-request'], ...selected].some(
    (other) => other.name === name || files.some((file) => other.files?.includes(file)),
  );
}
