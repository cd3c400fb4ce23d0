import type { Endpoint } from '../../harness/faults/network.ts';
import { hostOf, type Layout, nodesOf, playbookLayout, serversLayout } from '../cluster/layouts.ts';
import { type Fault, type FaultContext, holdWithoutExit, resumeMs } from './fault.ts';

async function cutPower(context: FaultContext, victims: readonly Endpoint[]): Promise<void> {
  await Promise.all(victims.map((victim) => context.cluster.node(victim).kill()));
  for (const disk of new Set(victims.map(context.diskOf))) disk.cutPower();
  context.note(victims.join(', '));
}

function totalPowerCut(layout: Layout): Fault {
  return {
    name: `${layout.name}-power-cut-all`,
    doc: 'all hosts lose power twice, and their file systems lose the unsynced pages',
    layout,
    needs: ['mount'],
    isSurvivable: false,
    losesPageCache: true,
    run: async (context) => {
      for (let round = 0; round < 2; round++) {
        await cutPower(context, nodesOf(layout));
        await context.cluster.startNodes(nodesOf(layout));
        await context.awaitProgress();
        await context.sleep((context.dice() * context.faultMs) / 3);
      }
    },
  };
}

function faultsOf(layout: Layout): Fault[] {
  const nodes = nodesOf(layout);
  const common = { layout, needs: ['mount'] } as const;
  return [
    totalPowerCut(layout),
    {
      ...common,
      name: `${layout.name}-power-cut-host`,
      doc: 'the host of the leader loses power, with all its nodes',
      isSurvivable: true,
      resumeMs,
      losesPageCache: true,
      run: async (context) => {
        await cutPower(
          context,
          nodes.filter((node) => hostOf(node) === hostOf(context.leader)),
        );
        await context.sleep(resumeMs + 6_000);
      },
    },
    {
      ...common,
      name: `${layout.name}-full-host`,
      doc: 'another program fills the disk that the leader shares with the other nodes of its host',
      isSurvivable: true,
      resumeMs,
      run: async (context) => {
        context.diskOf(context.leader).fill();
        await holdWithoutExit(context);
      },
    },
    {
      ...common,
      name: `${layout.name}-full-power-cut`,
      doc: 'all disks fill up, all hosts lose power, and the nodes start on full disks',
      isSurvivable: false,
      losesPageCache: true,
      run: async (context) => {
        for (const node of nodes) context.diskOf(node).fill();
        await context.sleep(context.faultMs / 2);
        await cutPower(context, nodes);
        for (const node of nodes) context.diskOf(node).fill();
        await context.cluster.startNodes(nodes);
        await holdWithoutExit(context);
      },
    },
  ];
}

function onXfs(fault: Fault): Fault {
  return { ...fault, name: `xfs-${fault.name}`, doc: `on XFS, ${fault.doc}`, needs: [...fault.needs, 'xfs'] };
}

/** Faults of whole hosts, in the layouts that we deploy. */
export const hostFaults: readonly Fault[] = [
  ...faultsOf(playbookLayout),
  ...faultsOf(serversLayout),
  totalPowerCut({ ...playbookLayout, name: 'two-replicas', replicas: 2 }),
  totalPowerCut({ ...serversLayout, name: 'one-replica', replicas: 1 }),
  ...faultsOf(playbookLayout).map(onXfs),
];
