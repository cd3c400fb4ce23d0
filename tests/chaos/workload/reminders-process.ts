// The application of the workload `schedules`. It sends its violations as a message before `finish` responds.
import { Client } from '@naru/client';
import { createClientRuntime } from '@naru/runtime/node';
import { SeededRandom } from '@naru/runtime/simulated';
import { serveRequests } from '../../harness/faults/agent.ts';
import { checkSchedules } from '../../harness/schedules/checker.ts';
import { ScheduleWorkload } from '../../harness/schedules/workload.ts';

type Request = { command: 'start'; servers: string; seed: number } | { command: 'finish' };

const arrivalsMin = 100;
let finish: (() => Promise<void>) | undefined;

serveRequests(async (request: Request & { id: number }) => {
  if (request.command === 'finish') return finish?.();
  const client = new Client({ bootstrapServers: request.servers, logger: false });
  const workload = new ScheduleWorkload(client, createClientRuntime());
  const reading = workload.read();
  await workload.schedule('first', { delayMs: 0 });
  workload.start(new SeededRandom(`${request.seed}`), 30);
  finish = async () => {
    await workload.finish();
    const arrivals = await reading;
    const violations = checkSchedules(workload.calls, arrivals).slice(0, 20);
    if (arrivals.length < arrivalsMin)
      violations.push({ rule: 'vacuous', message: `only ${arrivals.length} scheduled records were delivered` });
    process.send?.(violations);
  };
});
