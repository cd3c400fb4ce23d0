import type { Client } from '@naru/client';
import { expectToSettle } from '../calls.ts';
import { ignore, type Program } from '../program.ts';
import { close, shutDown, startClient } from './lifecycle.ts';
import { producerBacklog } from './steady.ts';
import { Writer } from './writer.ts';

export async function producerProgram(program: Program): Promise<void> {
  if (program.inTurn([false, true, false, false, false])) return producerBacklog(program);
  await program.stage.createTopics('out', 'other');
  const client = startClient(program);
  const writer = new Writer(program, client);
  const { producer } = writer;
  program.actions.push(
    () => writer.write(),
    () => writer.stream(),
    () => Promise.all([producer.ready(), producer.health(), producer.counters, producer.bufferAvailableBytes]),
    () => client.admin().describeTopics(),
  );
  await produce(program, client, writer, () => writer.write());
  await writer.sends.verify();
}

/** Takes steps and other actions, of which it awaits only some, and shuts down. */
export async function produce(
  program: Program,
  client: Client,
  writer: Writer,
  step: () => Promise<void>,
): Promise<void> {
  const parts = [writer.awaiting(client), writer.awaiting(writer.producer)] as const;
  const patience = program.pick([0, 0.3, 0.8]);
  program.actions.push(() => writer.flush());
  if (program.chance(0.4)) await writer.producer.partitionsFor('out').catch(ignore);
  const takeSteps = async (): Promise<void> => {
    for (let count = program.pick([3, 6, 12]); count > 0; count--) {
      const taken = program.chance(0.75) ? step() : program.act();
      if (program.chance(patience)) await (program.chance(0.7) ? taken : program.sleep(program.moment() / 10));
    }
    if (program.chance(0.3)) await close(program, program.pick(parts));
  };
  expectToSettle(program, 'the main function', takeSteps());
  await shutDown(program, parts, () => program.unsettled.size === 0);
}
