import { type Fault, type FaultContext, holdWithoutExit, resumeMs } from './fault.ts';

const openFilesMax = 256;
/** The number of connections beyond the open file limit. */
const excess = 300;

function atTheLimit(name: string, doc: string, exhaust: (context: FaultContext) => Promise<void>): Fault {
  return {
    name: `descriptors-${name}`,
    doc: `every broker may open ${openFilesMax} files; ${doc} (row 74)`,
    isSurvivable: true,
    resumeMs,
    needs: ['prlimit'],
    openFilesMax,
    run: async (context) => {
      await exhaust(context);
      await holdWithoutExit(context);
    },
  };
}

export const descriptorFaults: readonly Fault[] = [
  atTheLimit('idle-connections', `${excess} idle connections are opened to each`, async (context) => {
    const opened = await context.cluster.holdConnections(excess);
    context.note(`${opened} connections were opened`);
    if (opened < openFilesMax) throw new Error(`only ${opened} connections were opened`);
  }),
  atTheLimit(
    'many-partitions',
    `a topic is created with ${excess} partitions, and a follower restarts`,
    async (context) => {
      await context.cluster.createTopic('wide', excess, {}, 60_000);
      const follower = context.cluster.node(context.followers[0] as string);
      await follower.kill();
      await follower.start();
    },
  ),
];
