import { client, type Endpoint, observer } from '../../harness/faults/network.ts';
import { brokerNames, coordinatorNames, endpoints } from '../cluster/chaos-cluster.ts';
import { type Fault, type FaultContext, holdWithoutExit, resumeMs, type Targets } from './fault.ts';

type Pairs = readonly (readonly [from: Endpoint, to: Endpoint])[];

/** All endpoints except the given ones and the observer, which is never cut off. */
function othersThan(...excepted: readonly Endpoint[]): Endpoint[] {
  return endpoints.filter((endpoint) => endpoint !== observer && !excepted.includes(endpoint));
}

function both(group: readonly Endpoint[], others: readonly Endpoint[]): Pairs {
  return group.flatMap((a) => others.flatMap((b) => [[a, b] as const, [b, a] as const]));
}

function oneWay(from: readonly Endpoint[], to: readonly Endpoint[]): Pairs {
  return from.flatMap((a) => to.filter((b) => b !== a).map((b) => [a, b] as const));
}

function partition(name: string, doc: string, isSurvivable: boolean, choose: (targets: Targets) => Pairs): Fault {
  return {
    name: `cut-${name}`,
    doc,
    isSurvivable,
    needs: [],
    run: async (context) => {
      cut(context, choose(context));
      await context.sleep(context.faultMs);
    },
  };
}

/** A network partition that the cluster survives only if a running node resigns its role or is bypassed. */
function bypassed(name: string, doc: string, choose: (targets: Targets) => Pairs): Fault {
  return {
    ...partition(name, doc, true, choose),
    resumeMs,
    run: async (context) => {
      cut(context, choose(context));
      await holdWithoutExit(context);
    },
  };
}

function cut(context: FaultContext, pairs: Pairs): void {
  context.note(describe(context));
  for (const [from, to] of pairs) context.cluster.network.cut(from, to);
}

function describe({ leader, controller, coordinatorLeader }: FaultContext): string {
  return `leader ${leader}, controller ${controller}, coordinators' leader ${coordinatorLeader}`;
}

async function eachFor(context: FaultContext, ms: number, act: () => void): Promise<void> {
  const until = performance.now() + context.faultMs;
  while (performance.now() < until) {
    act();
    await context.sleep(ms);
    context.cluster.network.heal();
    await context.sleep(ms / 2);
  }
}

export const networkFaults: readonly Fault[] = [
  partition('leader', 'the leader is isolated from all others', true, ({ leader }) =>
    both([leader], othersThan(leader)),
  ),
  partition('follower', 'a follower is isolated from all others', true, ({ followers }) =>
    both(followers.slice(0, 1), othersThan(followers[0] as Endpoint)),
  ),
  partition('controller', 'the controller is isolated from all others', true, ({ controller }) =>
    both([controller], othersThan(controller)),
  ),
  partition('two-brokers', 'the leader and a follower are isolated from all others', false, (targets) => {
    const minority = [targets.leader, targets.followers[0] as Endpoint];
    return both(minority, othersThan(...minority));
  }),
  partition('leader-outgoing', 'all messages from the leader are lost, those to it arrive', true, ({ leader }) =>
    oneWay([leader], othersThan(leader)),
  ),
  partition('leader-incoming', 'all messages to the leader are lost, those from it arrive', true, ({ leader }) =>
    oneWay(othersThan(leader), [leader]),
  ),
  partition(
    'leader-from-coordinators',
    'the leader is cut off from the coordinators only (row 5)',
    true,
    ({ leader }) => both([leader], coordinatorNames),
  ),
  partition(
    'leader-to-coordinators',
    'only messages from the leader to the coordinators are lost',
    true,
    ({ leader }) => oneWay([leader], coordinatorNames),
  ),
  bypassed('leader-from-followers', 'the leader is cut off from the other brokers only (rows 7, 73)', (targets) =>
    both([targets.leader], targets.followers),
  ),
  bypassed('followers-to-leader', 'only messages from the other brokers to the leader are lost (row 73)', (targets) =>
    oneWay(targets.followers, [targets.leader]),
  ),
  bypassed(
    'brokers-to-coordinator-leader',
    "only messages from the brokers to the coordinators' leader are lost (row 71)",
    ({ coordinatorLeader }) => oneWay(brokerNames, [coordinatorLeader]),
  ),
  partition('leader-from-one-follower', 'the leader is cut off from one follower only', true, ({ leader, followers }) =>
    both([leader], followers.slice(0, 1)),
  ),
  partition('leader-from-clients', 'the leader is cut off from the clients only', false, ({ leader }) =>
    both([leader], [client]),
  ),
  partition('acks-to-clients', 'messages from the leader to the clients are lost', false, ({ leader }) =>
    oneWay([leader], [client]),
  ),
  partition('clients', 'the clients are cut off from all brokers', false, () => both([client], brokerNames)),
  partition(
    'controller-from-coordinators',
    'the controller is cut off from the coordinators only (row 23)',
    true,
    ({ controller }) => both([controller], coordinatorNames),
  ),
  partition(
    'coordinator-leader',
    "the coordinators' leader is isolated from all others",
    true,
    ({ coordinatorLeader }) => both([coordinatorLeader], othersThan(coordinatorLeader)),
  ),
  partition(
    'coordinator-leader-from-peers',
    "the coordinators' leader is cut off from the other coordinators only (row 35)",
    true,
    (targets) => both([targets.coordinatorLeader], targets.coordinatorFollowers),
  ),
  partition(
    'coordinator-leader-outgoing',
    "messages from the coordinators' leader to its peers are lost",
    true,
    (targets) => oneWay([targets.coordinatorLeader], targets.coordinatorFollowers),
  ),
  partition(
    'coordinator-leader-incoming',
    "messages from its peers to the coordinators' leader are lost (row 35)",
    true,
    (targets) => oneWay(targets.coordinatorFollowers, [targets.coordinatorLeader]),
  ),
  partition('coordinators-apart', 'all coordinators are cut off from each other: no quorum', false, () =>
    oneWay(coordinatorNames, coordinatorNames),
  ),
  partition('coordinators-from-brokers', 'the brokers are cut off from all coordinators', false, () =>
    both(coordinatorNames, brokerNames),
  ),
  partition('brokers-apart', 'all brokers are cut off from each other', false, () => oneWay(brokerNames, brokerNames)),
  {
    name: 'cut-flapping',
    doc: 'some pairs of nodes are cut off from each other, one way or both, for 0.6 s, repeatedly',
    isSurvivable: false,
    needs: [],
    run: (context) =>
      eachFor(context, 600, () => {
        for (const from of othersThan()) {
          for (const to of othersThan(from)) if (context.dice() < 0.25) context.cluster.network.cut(from, to);
        }
      }),
  },
  {
    name: 'stall-all',
    doc: 'all links stall for 1.5 s (less than the session timeout), repeatedly',
    isSurvivable: false,
    needs: [],
    run: (context) =>
      eachFor(context, 1_500, () => {
        for (const [from, to] of oneWay(othersThan(), othersThan())) context.cluster.network.cut(from, to);
      }),
  },
  delayed('all', 'every message is delayed by 60 ms', 60, () => oneWay(othersThan(), othersThan())),
  delayed('leader', 'messages from and to the leader are delayed by 300 ms', 300, ({ leader }) =>
    both([leader], othersThan(leader)),
  ),
  delayed('coordinator-leader', "messages from and to the coordinators' leader are delayed by 250 ms", 250, (targets) =>
    both([targets.coordinatorLeader], othersThan(targets.coordinatorLeader)),
  ),
];

function delayed(name: string, doc: string, delayMs: number, choose: (targets: Targets) => Pairs): Fault {
  return {
    name: `delay-${name}`,
    doc,
    isSurvivable: true,
    needs: ['delay'],
    run: async (context) => {
      for (const [from, to] of choose(context)) context.cluster.network.delay(from, to, delayMs);
      await context.sleep(context.faultMs);
    },
  };
}
