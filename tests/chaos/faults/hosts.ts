import { globSync, watch } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Endpoint } from '../../harness/faults/network.ts';
import { hostOf, type Layout, nodesOf, playbookLayout, serversLayout } from '../cluster/layouts.ts';
import { type Fault, type FaultContext, holdWithoutExit, oneOf, resumeMs } from './fault.ts';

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

/** The directories of a broker's logs that still have a file of format 3. */
function unconvertedOf({ cluster }: FaultContext, broker: Endpoint): string[] {
  const paths = globSync(join(cluster.node(broker).directory, 'data/*/*.topicid')).map((path) => dirname(path));
  return paths.filter((path) => !path.endsWith('journal-format-03')).sort();
}

/** Starts a broker, and kills it when it changes a file with this name in a random log. */
async function interruptConversion(context: FaultContext, broker: Endpoint, name: string): Promise<void> {
  const [node, logs] = [context.cluster.node(broker), unconvertedOf(context, broker)];
  if (logs.length === 0) return;
  let isInterrupted = false;
  const watcher = watch(oneOf(logs, context), (_, file) => {
    if (isInterrupted || !file?.includes(name)) return;
    isInterrupted = true;
    void node.kill();
  });
  try {
    await node.start();
  } catch (error) {
    if (!isInterrupted) throw error;
  } finally {
    watcher.close();
  }
}

function conversionPowerCut(layout: Layout, isFull: boolean): Fault {
  const nodes = nodesOf(layout);
  const brokers = nodes.filter((node) => node.startsWith('broker'));
  return {
    name: `${layout.name}-conversion-${isFull ? 'full-' : ''}power-cut`,
    doc: `all hosts lose power with the base release, and twice while they convert its data${isFull ? ' on full disks' : ''}`,
    layout,
    needs: ['mount', 'base'],
    isSurvivable: false,
    losesPageCache: true,
    run: async (context) => {
      const cut = async (): Promise<number> => {
        await cutPower(context, nodes);
        for (const node of isFull ? nodes : []) context.diskOf(node).fill();
        const left = brokers.flatMap((broker) => unconvertedOf(context, broker)).length;
        context.note(`${left} logs are not converted`);
        return left;
      };
      await cut();
      // The conversion of a log first writes its state, and then removes its topic id.
      for (const name of ['log-state', '.topicid']) {
        await context.cluster.startNodes(nodes.filter((node) => !brokers.includes(node)));
        await Promise.all(brokers.map((broker) => interruptConversion(context, broker, name)));
        if ((await cut()) === 0 && name === 'log-state') throw new Error('no conversion was interrupted');
      }
      await context.cluster.startNodes(nodes);
      if (!isFull) await context.awaitProgress();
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

const conversionFaults = [false, true].map((isFull) => conversionPowerCut(playbookLayout, isFull));

/** Faults of whole hosts, in the layouts that we deploy. */
export const hostFaults: readonly Fault[] = [
  ...faultsOf(playbookLayout),
  ...faultsOf(serversLayout),
  totalPowerCut({ ...playbookLayout, name: 'two-replicas', replicas: 2 }),
  totalPowerCut({ ...serversLayout, name: 'one-replica', replicas: 1 }),
  ...conversionFaults,
  ...[...faultsOf(playbookLayout), ...conversionFaults].map(onXfs),
];
