import { parseArguments } from '../../tests/simulation/damage/arguments.ts';
import { damageChecks } from '../../tests/simulation/damage/checks.ts';
import { DamageCases } from '../../tests/simulation/damage/play.ts';
import { scopeChecks } from '../../tests/simulation/exhaustive/checks.ts';
import { mutantCheck } from '../../tests/simulation/mutants/checks.ts';
import { mutants } from '../../tests/simulation/mutants/mutants.ts';
import { activitySuite, consecutiveSeeds, keptSeeds, seedOfCode } from '../../tests/simulation/sweep/checks.ts';
import { vacuityOf } from '../../tests/simulation/sweep/summary.ts';
import { profiles, releaseSeedsCount, type Stage, shardsOf } from '../ci/profiles.ts';
import { stageCheck } from '../ci/stage-check.ts';
import type { Check, CheckRecord } from './record.ts';

export interface Requirement {
  readonly stage: Stage;
  readonly checks: readonly Check[];
  /** Why the requirement is not met even if all its checks have passed. */
  readonly objection?: string | undefined;
}

/** What a release must have passed: every stage of the nightly profile. */
export async function requirements(record: CheckRecord): Promise<Requirement[]> {
  const seeds = [...consecutiveSeeds(seedOfCode(), releaseSeedsCount, 'all')];
  const vacuity = vacuityOf(
    seeds.map(({ id }) => id),
    record.passedIn(activitySuite('all')),
    'all',
  );
  const damage = await damageChecks(new DamageCases(), parseArguments([]).situations, record);
  const sweeps: Readonly<Record<string, Omit<Requirement, 'stage'>>> = {
    'kept-seeds': { checks: keptSeeds(record) },
    seeds: { checks: seeds, objection: vacuity },
    // These seeds are not required. One that fails becomes a kept seed.
    'daily-seeds': { checks: [] },
    exhaustive: { checks: scopeChecks() },
    damage: { checks: damage.filter(({ isRedundant }) => !isRedundant) },
    mutants: { checks: mutants.map(mutantCheck) },
  };
  return profiles.nightly.map((stage) => ({
    stage,
    ...(sweeps[stage.name] ?? { checks: shardsOf(stage).map(stageCheck) }),
  }));
}
