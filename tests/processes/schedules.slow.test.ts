import { setTimeout as sleep } from 'node:timers/promises';
import { createClientRuntime } from '@naru/runtime/node';
import { expect, test } from 'vitest';
import { DeployedCluster } from '../harness/aged/cluster.ts';
import { range } from '../harness/expensive-requests.ts';
import { run } from '../harness/processes.ts';
import { type Arrival, arrivalOf, checkSchedules } from '../harness/schedules/checker.ts';
import { remindersTopic, ScheduleWorkload } from '../harness/schedules/workload.ts';

const topic = remindersTopic.name;
const count = 50_000;
const spanMs = 180_000;

test('50,000 reminders and a repeating job survive the crash of each broker and of all nodes', async () => {
  await using cluster = await DeployedCluster.prepare();
  await cluster.survive(async () => {
    await cluster.start();
    await cluster.createTopics([topic], remindersTopic.partitions);
    // By position, because a worker may run a job again after a crash.
    const jobs = new Map<string, Arrival>();
    await using _worker = cluster.client.worker({ groupId: 'mailers', topics: [topic] }, (record) => {
      const position = `${record.partition}@${record.offset}`;
      if (!jobs.has(position)) jobs.set(position, arrivalOf(record, Date.now()));
    });
    const workload = new ScheduleWorkload(cluster.client, createClientRuntime());
    await workload.schedule('job', { everyMs: 10_000 });
    const startMs = Date.now() + 15_000;
    const confirmed = [];
    for (const first of range(count / 1_000).map((i) => 1_000 * i)) {
      const timeOf = (i: number): number => startMs + Math.floor(((first + i) * spanMs) / count);
      const scheduled = range(1_000).map((i) => workload.schedule(`reminder-${first + i}`, { at: timeOf(i) }));
      const cancelled = range(100).map((i) => workload.cancel(`reminder-${first + 10 * i}`));
      confirmed.push(...(await Promise.all([...scheduled, ...cancelled])));
    }
    expect(confirmed).not.toContain(false);

    const until = (share: number) => sleep(Math.max(0, startMs + share * spanMs - Date.now()));
    for (const [i, nodes] of [...cluster.brokers.map((broker) => [broker]), cluster.nodes].entries()) {
      await until(0.1 + 0.2 * i);
      await cluster.stop('SIGKILL', nodes);
      await sleep(5_000);
      await cluster.start(nodes);
    }
    await until(1);
    await workload.schedule('job', { everyMs: 10_000 });
    await workload.finish();

    const kcat = await run('kcat', ['-b', cluster.bootstrapServers, '-Ceqt', topic, '-f', '%p@%o %s %h\n']);
    expect(kcat.status, kcat.stderr).toBe(0);
    const lines = kcat.stdout
      .replace(/schedule\.next=\d+,/g, '')
      .trim()
      .split('\n');
    await expect.poll(() => jobs.size, { timeout: 180_000 }).toBe(lines.length);
    expect(checkSchedules(workload.calls, [...jobs.values()]).slice(0, 3)).toEqual([]);
    const ran = [...jobs].map(([at, { id, value, dueMs }]) => `${at} ${value} schedule.id=${id},schedule.due=${dueMs}`);
    expect([...new Set(lines).difference(new Set(ran))].slice(0, 3)).toEqual([]);
    expect(lines.filter((line) => line.includes('reminder-')).length).toBe(0.9 * count);
  });
}, 900_000);
