import type { Consumer } from '@naru/client';
import type { AnyRecord, Input } from '../model/inputs.ts';
import type { Program } from '../program.ts';

type AcknowledgedConsumer = Pick<Consumer, 'acknowledge' | 'awaitsAcknowledgement'>;

/** Acknowledges records at once, later, twice or never. A record is done only if the consumer has accepted that. */
export class Acknowledger {
  readonly forgotten = new Set<Input>();
  /** After a failure, `close` does not wait for acknowledgements, so such a one may follow its commit. */
  wasDuringClose = false;
  readonly #program: Program;
  readonly #consumer: AcknowledgedConsumer;
  readonly #lateShare: number;

  constructor(program: Program, consumer: AcknowledgedConsumer) {
    this.#program = program;
    this.#consumer = consumer;
    this.#lateShare = program.pick([0, 0.3, 1]);
  }

  acknowledge(record: AnyRecord, input: Input): void {
    const program = this.#program;
    if (this.forgotten.size === 0 && program.chance(0.03)) {
      program.note(`  ${input.id} is never acknowledged`);
      this.forgotten.add(input);
      return;
    }
    const now = (): void => {
      const isAwaited = this.#consumer.awaitsAcknowledgement(record);
      const counts = this.#consumer.acknowledge(program.chance(0.5) ? record : [record]);
      program.check(counts === isAwaited, 'an awaited acknowledgement counts', input.id);
      input.isDone ||= counts;
      this.wasDuringClose ||= counts && program.isClosing;
      if (program.chance(0.1))
        program.check(!this.#consumer.acknowledge(record), 'a second acknowledgement has no effect');
    };
    if (program.chance(this.#lateShare)) void program.sleep(program.moment() / 5).then(now);
    else now();
  }
}
