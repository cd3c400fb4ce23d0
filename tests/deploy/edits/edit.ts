/** Runs an operator's edits of the variables against something that is installed. */
import type { Played } from '../ansible/output.ts';
import type { Results } from '../part.ts';

/** A variable with the value `undefined` is removed from the inventory. */
export type Variables = Readonly<Record<string, unknown>>;

export interface Edit {
  readonly set: Variables;
  /** The edits of a batch share one run. By default, the applied edits form one batch, and a refused one runs alone. */
  readonly batch?: string;
  /** The message of the refusal. Without it, the edit must be applied, and is removed again afterwards. */
  readonly refused?: RegExp;
  /** What the evidence shows while the edit is applied, and also after its removal if it `lasts`. */
  readonly shows?: RegExp;
  readonly lasts?: boolean;
  /** The message with which the removal of the applied edit is refused. */
  readonly removal?: RegExp;
}

export interface Target {
  play(variables: Variables): Promise<Played>;
  /** Lines of which a refused run must change none. */
  state(): Promise<readonly string[]>;
  /** The text in which applied edits show. */
  evidence(): Promise<string>;
  /** What no longer works, or was lost. */
  faults(): Promise<readonly string[]>;
}

export async function checkEdits(target: Target, edits: readonly Edit[], results: Results): Promise<void> {
  const refused = edits.filter((edit) => edit.refused !== undefined);
  for (const batch of Map.groupBy(refused, (edit) => edit.batch ?? edit).values()) {
    const messages = batch.map((edit) => [nameOf(edit), edit.refused as RegExp] as const);
    await expectRefusal(target, variablesOf(batch), messages, results);
  }
  const applied = edits.filter((edit) => edit.refused === undefined);
  const kept: Edit[] = [];
  for (const batch of Map.groupBy(applied, (edit) => edit.batch).values()) await apply(target, batch, kept, results);
}

export async function expectRefusal(
  target: Pick<Target, 'play' | 'state'>,
  variables: Variables,
  messages: readonly (readonly [what: string, message: RegExp])[],
  results: Results,
): Promise<void> {
  const before = new Set(await target.state());
  const { isGood, reason } = await target.play(variables);
  const changes = [...before.symmetricDifference(new Set(await target.state()))];
  for (const [what, message] of messages) {
    const isRefused = !isGood && message.test(reason) && changes.length === 0;
    results.check(`${what} is refused before any change`, isRefused, `${reason}; changes: ${changes.slice(0, 10)}`);
  }
}

/** Applies a batch and removes it. The edits whose removal is refused are added to `kept`. */
async function apply(target: Target, batch: readonly Edit[], kept: Edit[], results: Results): Promise<void> {
  const before = await target.evidence();
  const after = await expectSuccess(target, variablesOf([...kept, ...batch]), `${batch.length} edits`, results);
  for (const edit of batch.filter(({ shows }) => shows !== undefined)) {
    const isNew = edit.shows?.test(before) === false && edit.shows.test(after);
    results.check(`${nameOf(edit)} is applied`, isNew, `${edit.shows} must match only afterwards`);
  }
  for (const edit of batch.filter(({ removal }) => removal !== undefined)) {
    const others = variablesOf([...kept, ...batch].filter((other) => other !== edit));
    await expectRefusal(target, others, [[`the removal of ${nameOf(edit)}`, edit.removal as RegExp]], results);
  }
  kept.push(...batch.filter(({ removal }) => removal !== undefined));
  const removed = await expectSuccess(target, variablesOf(kept), `the removal of ${batch.length} edits`, results);
  for (const edit of batch.filter(({ shows, removal }) => shows !== undefined && removal === undefined)) {
    const title = `${nameOf(edit)} ${edit.lasts ? 'outlasts its removal' : 'is undone by its removal'}`;
    results.check(title, edit.shows?.test(removed) === (edit.lasts ?? false), String(edit.shows));
  }
}

/** Returns the evidence. Throws if the run fails, because later checks would find an unexpected state. */
async function expectSuccess(target: Target, variables: Variables, what: string, results: Results): Promise<string> {
  const { isGood, reason, warnings } = await target.play(variables);
  if (!isGood) throw new Error(`the run with ${what} failed: ${reason}`);
  const faults = [...warnings, ...(await target.faults())];
  results.check(`everything works after ${what}`, faults.length === 0, faults.join('; '));
  return target.evidence();
}

function variablesOf(edits: readonly Edit[]): Variables {
  return Object.assign({}, ...edits.map(({ set }) => set));
}

function nameOf({ set }: Edit): string {
  const nameOfOne = ([name, value]: [string, unknown]): string =>
    value === undefined ? `an inventory without ${name}` : `${name}=${JSON.stringify(value)}`;
  return Object.entries(set).map(nameOfOne).join(' with ');
}
