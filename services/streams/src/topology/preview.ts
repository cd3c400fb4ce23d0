// Lets a task find out early that a filter drops a record. Each function is still called once for each record.
import type { StreamRecord } from '../record.ts';
import { hasRole } from './merged-updates.ts';
import type { SourceNode, TopologyNode } from './node.ts';
import { type Awaitable, isPromise, type ProcessorSupplier } from './processor.ts';
import { closure } from './timing.ts';

type AnyRecord = StreamRecord<unknown, unknown>;
type AnySupplier = ProcessorSupplier<unknown, unknown, unknown, unknown>;
type Replay = (forward: (record: AnyRecord) => void) => Awaitable<void>;

interface Preview {
  readonly mayDrop: boolean;
  /** Returns the records that the operator will forward, or undefined after an error or a promise. */
  outputsOf(record: AnyRecord): readonly AnyRecord[] | undefined;
}

/** Asks the filters after a source. */
export interface DropTest {
  /** The nodes at which an earlier record has yet to pass these filters. */
  readonly upstream: ReadonlySet<string>;
  drops(record: AnyRecord): boolean;
}

const previews = new WeakMap<object, Preview>();

/** Marks a processor that forwards every record unchanged. */
export function transparent(supplier: AnySupplier): AnySupplier {
  previews.set(supplier, { mayDrop: false, outputsOf: (record) => [record] });
  return supplier;
}

/** Wraps a processor that uses only `forward` and the application's function `call`. */
export function previewable<Supplier>(mayDrop: boolean, call: unknown, given: Supplier): Supplier {
  if (Object.prototype.toString.call(call) === '[object AsyncFunction]') return given;
  const supplier = given as AnySupplier;
  let replays: WeakMap<AnyRecord, Replay> | undefined;
  let isAsynchronous = false;
  const wrapped: AnySupplier = (context) => {
    const processor = supplier(context);
    return {
      process(record) {
        const replay = replays?.get(record);
        if (replay === undefined) return processor.process(record);
        replays?.delete(record);
        return replay(context.forward);
      },
    };
  };
  const outputsOf = (record: AnyRecord): AnyRecord[] | undefined => {
    if (isAsynchronous) return undefined;
    const outputs: AnyRecord[] = [];
    const emit: Replay = (forward) => {
      for (const output of outputs) forward(output);
    };
    replays ??= new WeakMap();
    try {
      const result = supplier({ forward: (output: AnyRecord) => outputs.push(output) } as never).process(record);
      replays.set(record, emit);
      if (!isPromise(result)) return outputs;
      isAsynchronous = true;
      const done = Promise.resolve(result);
      // A rejection is handled in the turn of its record.
      done.catch(() => {});
      replays.set(record, (forward) => done.then(() => emit(forward)));
    } catch (error) {
      replays.set(record, () => {
        throw error;
      });
    }
    return undefined;
  };
  previews.set(wrapped, { mayDrop, outputsOf });
  return wrapped as Supplier;
}

/**
 * Returns a test of whether the filters after a source drop a record, or undefined if there are none. A custom
 * processor sees the task's stream time, which dropped records must then advance in their turn.
 */
export function dropTestOf(nodes: readonly TopologyNode[], source: SourceNode): DropTest | undefined {
  const chain: Preview[] = [];
  const filters: TopologyNode[] = [];
  for (let { name }: TopologyNode = source; ; ) {
    const [child, other] = nodes.filter(({ parents }) => (parents as readonly string[]).includes(name));
    const preview = child?.kind === 'processor' && other === undefined ? previews.get(child.supplier) : undefined;
    if (child === undefined || preview === undefined) break;
    chain.push(preview);
    if (preview.mayDrop) filters.push(child);
    name = child.name;
  }
  while (chain.at(-1)?.mayDrop === false) chain.pop();
  if (chain.length === 0 || nodes.some((node) => hasRole(node, 'custom'))) return undefined;
  const drops = (record: AnyRecord, index: number): boolean =>
    chain[index]?.outputsOf(record)?.every((output) => drops(output, index + 1)) ?? false;
  const upstream = closure({ nodes }, filters, ({ parents }, { name }) =>
    (parents as readonly string[]).includes(name),
  );
  return { upstream: new Set([...upstream].map(({ name }) => name)), drops: (record) => drops(record, 0) };
}
