/** The callbacks that consumers and workers share. */
import type { AsyncDeserializer, Client, DeadLetterFunction, Producer } from '@naru/client';
import { from } from 'rxjs';
import { type Behaviour, type Body, careless } from '../callbacks.ts';
import { watched } from '../calls.ts';
import type { Input, Inputs } from '../model/inputs.ts';
import type { Program } from '../program.ts';
import { producerSettings } from './writer.ts';

export function deserializers(
  program: Program,
  inputs: Inputs,
  onFailure: (input: Input) => void,
  timeoutMs?: number,
): { key: AsyncDeserializer<unknown>; value?: AsyncDeserializer<unknown> } {
  const body = careless(program, 'deserializer', {
    isAwaited: true,
    carelessness: 0.5,
    except: ['overwrites its bytes'],
  });
  const deserialize: AsyncDeserializer<unknown>['deserialize'] = (bytes, context) => {
    const input = inputs.find(context);
    program.check(`${bytes}`.includes(`"${input?.id}"`), 'a deserializer receives the original record', bytes, context);
    const timer = input && timeoutMs ? program.runtime.timers.after(timeoutMs - 1, () => onFailure(input)) : undefined;
    return body([bytes], JSON.parse(`${bytes}`), (isOk, how) => {
      timer?.cancel();
      if (input === undefined) return;
      if (!isOk) onFailure(input);
      if (how === 'returns nothing') input.isReplaced = true;
    });
  };
  return { key: program.sdk.serdes[inputs.keySerde](), ...program.some({ value: { deserialize } }, 0.7) };
}

export function deadLetterFunction(program: Program, inputs: Inputs): DeadLetterFunction<unknown, unknown> {
  const body = careless(program, 'deadLetter', { isAwaited: true });
  return (record, error) => {
    const input = inputs.receive('deadLetter', record);
    inputs.checkLetter(input, error);
    return body([record], Promise.resolve(), (isOk) => {
      input.isDone ||= isOk;
    });
  };
}

/** What the application does with each record: it computes, waits or sends, and then it may misbehave. */
export class Handler {
  readonly #program: Program;
  readonly #body: Body;
  readonly #work: 'returns' | 'computes' | 'waits' | 'sends';
  readonly #producer: Producer | undefined;
  /** The application closes its database pool together with its client, so that healthy records fail. */
  readonly #closesPool: boolean;
  readonly #returnsObservables: boolean;
  /** With explicit acknowledgements, the end of a handler means nothing. */
  completesRecords = true;
  #turn = { event: 0, computedMs: 0 };

  constructor(program: Program, client: Client, errors: readonly Error[] = []) {
    this.#program = program;
    this.#body = careless(program, 'handler', { isAwaited: true, carelessness: 0.8, errors });
    this.#work = program.pick(['returns', 'computes', 'waits', 'sends']);
    this.#closesPool = program.chance(0.4);
    this.#returnsObservables = program.chance(0.2);
    program.note(`the handler ${this.#work}`);
    if (this.#work === 'sends')
      this.#producer = watched(program, 'Producer', client.producer(producerSettings(program)));
  }

  /** Checks that a record may start. */
  checkStart(entryPoint: string, inputs: readonly Input[]): void {
    this.#program.check(
      !this.#program.wasClosing,
      'no record starts after the call of close',
      entryPoint,
      inputs[0]?.id,
    );
  }

  /** The body of a loop has no signal. */
  handle(
    entryPoint: string,
    argument: unknown,
    inputs: readonly Input[],
    signal?: AbortSignal,
  ): Promise<void> | undefined {
    const program = this.#program;
    if (inputs.some(({ wasChanged }) => wasChanged)) program.exercise(entryPoint, 'retry');
    const onEnd = (isOk: boolean, how?: Behaviour): void => {
      const hasChanged = how === 'changes its argument' || how === 'overwrites its bytes';
      if (hasChanged) program.exercise(entryPoint, 'ownership');
      if (!isOk) for (const rule of ['progress', 'errors'] as const) program.exercise(entryPoint, rule);
      for (const input of inputs) {
        input.wasChanged ||= hasChanged;
        if (signal !== undefined && (this.completesRecords || !isOk)) input[isOk ? 'isDone' : 'hasFailed'] = true;
        if (isOk) input.isRepeated = false;
      }
    };
    const end = (): undefined => {
      if (program.isClosing) program.exercise(entryPoint, 'closing');
      if (program.isClosing && this.#closesPool) throw new Error('the pool has ended');
      return this.#body([argument], undefined, onEnd);
    };
    if (this.#work === 'computes') this.#compute(entryPoint);
    if (this.#work === 'returns' || this.#work === 'computes') return end();
    return this.#wait(signal === undefined ? [] : inputs, signal).then(end);
  }

  /** Gives unfinished work the form in which the handler returns it. */
  returned(work: Promise<void> | undefined): unknown {
    return work !== undefined && this.#returnsObservables ? from(work) : work;
  }

  #compute(entryPoint: string): void {
    const { sim, stage } = this.#program;
    if (this.#turn.event !== sim.eventCount) this.#turn = { event: sim.eventCount, computedMs: 0 };
    stage.process.block(3);
    this.#turn.computedMs += 3;
    if (this.#turn.computedMs > 3) this.#program.exercise(entryPoint, 'timers');
    this.#program.check(this.#turn.computedMs <= 20, 'quick handlers share the event loop');
  }

  async #wait(inputs: readonly Input[], signal: AbortSignal | undefined): Promise<void> {
    const program = this.#program;
    await program.sleep(program.pick([1, 20, 80]), program.chance(0.5) ? signal : undefined);
    await this.#producer?.send({ topic: 'other', value: 'result' }).catch((error: Error) => {
      const mayBeLate = signal === undefined || signal.aborted || program.isHurried;
      if (error.name === 'IllegalStateError') program.check(mayBeLate, 'handlers finish before producers close', error);
      else for (const input of inputs) input.hasFailed = true;
      throw error;
    });
  }
}
