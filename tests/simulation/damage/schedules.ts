// The scheduled records of the outage `working`.
import { type Call, checkSchedules } from '../../harness/schedules/checker.ts';
import { remindersTopic, ScheduleWorkload } from '../../harness/schedules/workload.ts';
import { Violation } from '../swarm/violation.ts';
import type { Ledger } from './ledger.ts';
import type { Machines } from './machines.ts';

/** Leaves records that are delivered, cancelled, repeating, due during the outage and due much later. */
export async function scheduleSome(machines: Machines, calls: Call[] = []): Promise<Call[]> {
  const { client, clientNode, sim } = machines;
  const workload = new ScheduleWorkload(client, clientNode.runtime, calls);
  if (calls.length === 0) {
    const created = client.admin().createTopics([{ ...remindersTopic, replicationFactor: 3 }]);
    await machines.complete('a topic is created', created.orThrow());
  }
  workload.start(sim.random.fork(`reminders ${calls.length}`), 20);
  await machines.complete('records are scheduled', workload.stop());
  return calls;
}

export async function checkScheduled(machines: Machines, { scheduled }: Ledger): Promise<void> {
  if (scheduled === undefined) return;
  const workload = new ScheduleWorkload(machines.client, machines.clientNode.runtime, scheduled);
  await machines.complete('the scheduled records are delivered (D1)', workload.finish());
  const [first] = checkSchedules(scheduled, await machines.complete('the reminders are read', workload.read()));
  if (first !== undefined) throw new Violation(`scheduled record is wrong (${first.rule})`, first.message);
}
