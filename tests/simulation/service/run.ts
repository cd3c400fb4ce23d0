import { SeededRandom } from '@naru/runtime/simulated';
import { checkService, formatFigures } from '../checkers/service.ts';
import { RunLog } from '../swarm/run-log.ts';
import { playWithUncaughtErrors, require, Violation } from '../swarm/violation.ts';
import { type ServiceFault, serviceFaultNames } from './faults.ts';
import { roles, ServiceStage, type StageOptions } from './stage.ts';

export interface ServiceCase extends StageOptions {
  readonly fault: ServiceFault;
  readonly faultMs: number;
}

export interface ServiceReport {
  /** The victim and the figures. */
  readonly lines: readonly string[];
  readonly failure: string | undefined;
}

/** Twice the session timeout. */
export const usualFaultMs = 12_000;

/** Makes a run cheaper, because the checkers visit every replica after every event. */
export const fewPartitions = { 'offsets.topic.num.partitions': 3 };

/** Consecutive seeds have all faults in turn. The longer runs show whether a host returns while it is still slow. */
export function drawCase(seed: number): ServiceCase {
  const random = new SeededRandom(`service ${seed}`);
  return {
    seed,
    fault: serviceFaultNames[seed % serviceFaultNames.length] as ServiceFault,
    roles: random.chance(0.5) ? roles : roles.filter(() => random.chance(0.5)),
    faultMs: random.chance(0.85) ? usualFaultMs : 45_000,
    brokerSettings: { 'min.insync.replicas': 1 + random.nextInt(2), ...(random.chance(0.75) && fewPartitions) },
    cpuShare: random.chance(0.5) ? 0.05 : 0.6,
  };
}

/** Checks the service during the fault, and the recovery after it. */
export async function playCase(
  { fault, faultMs, ...options }: ServiceCase,
  log = new RunLog(),
): Promise<ServiceReport> {
  const stage = new ServiceStage(options, log);
  const { sim, world } = stage;
  const lines: string[] = [];
  try {
    await playWithUncaughtErrors(stage, async () => {
      await stage.start();
      lines.push(`${fault} of host ${stage.victim} (${options.roles ?? roles}) at ${sim.nowMs.toFixed(0)} ms`);
      const heal = stage.inject(fault);
      await sim.runFor(faultMs);
      lines.push(...formatFigures(stage.figures()));
      checkService(stage.figures());
      heal();
      await stage.finish();
      const ending = world.endings.find((each) => !each.startsWith(`${stage.victim}:`, 1));
      require(ending === undefined, 'crash', () => `a healthy node has exited: ${ending}`);
    });
    return { lines, failure: undefined };
  } catch (error) {
    return { lines, failure: error instanceof Violation ? error.message : String((error as Error).stack ?? error) };
  }
}
