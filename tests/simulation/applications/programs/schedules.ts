import type { ScheduleOptions } from '@naru/client';
import type { Send } from '../model/sends.ts';
import { ignore, type Program } from '../program.ts';
import { clientOptions, startClient } from './lifecycle.ts';
import { produce } from './producers.ts';
import { drawLimits, Writer } from './writer.ts';

export async function scheduleProgram(program: Program): Promise<void> {
  await program.stage.createTopics('out', 'other');
  // Over Kafka's protocol, the calls can only fail.
  const protocol = program.chance(0.9) ? 'naru' : 'kafka';
  const client = startClient(program, clientOptions(program, protocol));
  const writer = new Writer(program, client);
  const { producer, sends } = writer;
  const at = program.runtime.clock.wallMs() + 400;
  /** The sends whose id no later call has used. */
  const replaceable: Send[] = [];

  const schedule = async (): Promise<void> => {
    const former = program.chance(0.2) ? replaceable.pop() : undefined;
    const limits = drawLimits(program);
    const timestamp = program.chance(0.1) ? at : undefined;
    const rule = program.pick([{ everyMs: 500 }, { cron: '* * * * * *', timeZone: 'UTC' }]);
    const timing = program.pick<ScheduleOptions>([
      { at: new Date(at) },
      { delayMs: 50 },
      { ...rule, reschedule: true },
    ]);
    const [record, send] = writer.draw({
      ...(former && { topic: former.topic }),
      timestamp,
      sequence: timing.at ? 'scheduled' : `scheduled ${sends.all.length}`,
      notBeforeMs: timing.at ? at : program.stage.cluster.client.runtime.clock.wallMs() + (timing.delayMs ?? 0),
      repeats: 'reschedule' in timing,
      mayFail: limits !== undefined || timestamp !== undefined || protocol === 'kafka',
    });
    const result = producer.schedule(record, { ...timing, ...limits, id: (former ?? send).id });
    if (former === undefined) replaceable.push(send);
    else void withdraw(former, async () => (await result).replaced);
    await result.then(
      ({ partition }) => sends.succeed(send, { partition }),
      (error) => sends.fail(send, error),
    );
  };
  const cancel = (): Promise<void> | undefined => {
    const send = replaceable.pop();
    return send && withdraw(send, () => producer.cancelScheduled(send.topic, send.id, drawLimits(program)));
  };
  program.actions.push(schedule, cancel, () => writer.write());
  await produce(program, client, writer, () => (program.chance(0.4) && cancel()) || schedule());
  await program.sleep(1_500);
  await sends.verify();
}

/** Makes a call that replaces or cancels a record, and that returns whether it came in time. */
async function withdraw({ fate, repeats }: Send, call: () => Promise<boolean>): Promise<void> {
  fate.is = 'unknown';
  const wasWaiting = await call().catch(ignore);
  if (wasWaiting !== undefined && !repeats) fate.is = wasWaiting ? 'discarded' : 'kept';
}
