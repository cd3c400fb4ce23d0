import type { Fault, FaultContext } from './fault.ts';
import { oneOf, repeatedly } from './fault.ts';

const needs = [] as const;

/** Longer than a member's session timeout, so that its partitions have new owners when it resumes. */
const pauseMs = 8_000;

async function memberJoins(context: FaultContext): Promise<void> {
  context.note(`${await context.members.join()} joins`);
}

async function memberLeaves(context: FaultContext): Promise<void> {
  const name = oneOf(context.members.living, context);
  context.note(`${name} leaves`);
  await context.members.leave(name);
}

async function memberCrashes(context: FaultContext): Promise<void> {
  const name = oneOf(context.members.living, context);
  context.note(`${name} dies`);
  await context.members.kill(name);
}

/** Kills the broker that coordinates the group with SIGKILL and restarts it shortly after. */
async function coordinatorCrashes(context: FaultContext): Promise<void> {
  const name = context.groupCoordinator();
  if (name === undefined) return;
  context.note(`${name}, the group's coordinator, dies`);
  await context.cluster.node(name).kill();
  await context.sleep(500);
  await context.cluster.node(name).start();
}

/** Faults of the members of a group and of its coordinator, for workloads with a group. */
export const groupFaults: readonly Fault[] = [
  {
    name: 'kill-group-coordinator',
    doc: 'kill -9 of the broker that coordinates the group, every few seconds (rows 50–52)',
    isSurvivable: false,
    needs,
    run: (context) =>
      repeatedly(context, async () => {
        await coordinatorCrashes(context);
        await context.sleep(1_500);
      }),
  },
  {
    name: 'pause-members',
    doc: 'SIGSTOP of half of the members for longer than their session timeout (G4)',
    isSurvivable: true,
    needs,
    run: async (context) => {
      const victims = context.members.living.filter((_, i) => i % 2 === 0);
      context.note(victims.join(', '));
      for (const victim of victims) context.members.pause(victim);
      await context.sleep(Math.max(context.faultMs, pauseMs));
      context.members.resumeAll();
      await context.sleep(1_000);
    },
  },
  {
    name: 'members-come-and-go',
    doc: 'members join and leave gracefully, in turn',
    isSurvivable: true,
    needs,
    run: (context) =>
      repeatedly(context, async () => {
        await memberJoins(context);
        await context.sleep(800);
        await memberLeaves(context);
        await context.sleep(400);
      }),
  },
  {
    name: 'kill-members',
    doc: 'members are killed with kill -9 and replaced, in turn',
    isSurvivable: true,
    needs,
    run: (context) =>
      repeatedly(context, async () => {
        await memberCrashes(context);
        await context.sleep(600);
        await memberJoins(context);
        await context.sleep(600);
      }),
  },
  {
    name: 'group-storm',
    doc: 'the coordinator and members are killed, members join, leave and are paused, in random order',
    isSurvivable: false,
    needs,
    run: (context) =>
      repeatedly(context, async () => {
        const step = oneOf([coordinatorCrashes, memberJoins, memberLeaves, memberCrashes, memberPauses], context);
        await step(context);
        // Keep at least two members, and no more than the machine can run.
        if (context.members.living.length < 2) await memberJoins(context);
        if (context.members.living.length > 6) await memberLeaves(context);
        await context.sleep(200 + 800 * context.dice());
      }),
  },
];

async function memberPauses(context: FaultContext): Promise<void> {
  const name = oneOf(context.members.living, context);
  context.note(`${name} is paused`);
  context.members.pause(name);
  await context.sleep(500 + 2_000 * context.dice());
  context.members.resumeAll();
}
