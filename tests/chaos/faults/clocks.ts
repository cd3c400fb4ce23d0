import type { Endpoint } from '../../harness/faults/network.ts';
import { nodeNames } from '../cluster/chaos-cluster.ts';
import { type Fault, type FaultContext, repeatedly, type Targets } from './fault.ts';

/**
 * Less than message.timestamp.after.max.ms (one hour). With a larger error, a broker would reject the records of
 * producers whose clocks are correct.
 */
const wrongMaxMs = 50 * 60_000;
const strobeMs = 200;

function jump(name: string, doc: string, choose: (targets: Targets) => readonly Endpoint[]): Fault {
  return {
    name: `clock-jump-${name}`,
    doc: `the clock of ${doc} jumps 50 minutes ahead, then 50 minutes back`,
    isSurvivable: true,
    needs: ['shim'],
    run: async (context) => {
      const victims = choose(context);
      context.note(victims.join(', '));
      for (const aheadMs of [wrongMaxMs, -wrongMaxMs]) {
        for (const victim of victims) context.shim(victim).setClock(aheadMs);
        await context.sleep(context.faultMs / 2);
      }
    },
  };
}

function anyOffset(context: FaultContext): number {
  return Math.round((2 * context.dice() - 1) * wrongMaxMs);
}

/**
 * Faults that skew the wall clock but not the monotonic clock. No invariant and no timeout may depend on wall clocks.
 */
export const clockFaults: readonly Fault[] = [
  jump('leader', "a partition's leader", (targets) => [targets.leader]),
  jump('coordinator-leader', "the coordinators' leader", (targets) => [targets.coordinatorLeader]),
  {
    name: 'clock-strobe',
    doc: 'the clocks of all nodes jump back and forth by up to 50 minutes, five times a second',
    isSurvivable: true,
    needs: ['shim'],
    run: (context) =>
      repeatedly(context, async () => {
        for (const name of nodeNames) context.shim(name).setClock(anyOffset(context));
        await context.sleep(strobeMs);
      }),
  },
];
