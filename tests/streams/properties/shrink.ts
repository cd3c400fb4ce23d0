import { check, type Failure } from './check.ts';
import { type Case, type Plan, sourcesOf, typeOf } from './plan.ts';

/** Describes a failing case, without the operators, options, records and restarts that the failure does not need. */
export function report(given: Case, failure: Failure): string {
  for (const smaller of smallerCases(given)) {
    const found = check(smaller);
    if (found?.kind === failure.kind) return report(smaller, found);
  }
  return `${failure.kind}\n${describe(given)}\n${failure.detail}`;
}

export function describe({ plan, inputs, optimize }: Case): string {
  const records = inputs.map(
    ({ topic, key, value, time, interruption }) =>
      `${topic}:${key}=${value}@${time}${interruption ? ` <${interruption}>` : ''}`,
  );
  return `topology: ${textOf(plan)}${optimize ? ', optimized' : ''}\ninput:    ${records.join(' ')}`;
}

function textOf({ op, of, ...options }: Plan): string {
  if ('topic' in options) return options.topic;
  const given = Object.entries(options).filter(([, value]) => value !== false);
  const settings = given.map(([name, value]) => `${name}:${JSON.stringify(value).replaceAll('"', '')}`);
  return `${op}(${[...of.map(textOf), ...settings].join(', ')})`;
}

function* smallerCases(given: Case): Iterable<Case> {
  const { inputs } = given;
  // The updates of a table are not results: their number depends on the cache.
  const parents = given.plan.of.filter(({ op }) => op !== 'toStream' && op !== 'merge');
  for (const plan of [...parents, ...smallerPlans(given.plan)])
    if (plan.op !== 'toStream')
      yield { ...given, plan, inputs: inputs.filter(({ topic }) => sourcesOf(plan).has(topic)) };
  for (let length = inputs.length >> 1; length > 0; length >>= 1)
    for (let start = 0; start < inputs.length; start += length)
      yield { ...given, inputs: inputs.toSpliced(start, length) };
  for (const [i, input] of inputs.entries())
    if (input.interruption) yield { ...given, inputs: inputs.with(i, { ...input, interruption: undefined }) };
  if (given.optimize) yield { ...given, optimize: false };
  const first = Math.min(...inputs.map(({ time }) => time));
  for (const shift of [first, first - (first % 36_000_000)])
    if (shift > 0 && inputs.length > 0)
      yield { ...given, inputs: inputs.map((input) => ({ ...input, time: input.time - shift })) };
}

function* smallerPlans(plan: Plan): Iterable<Plan> {
  yield* plan.of.filter((parent) => typeOf(parent) === typeOf(plan));
  if (plan.op === 'aggregate' && plan.of.length > 1) yield* plan.of.map((parent) => ({ ...plan, of: [parent] }));
  for (const [option, value] of Object.entries(plan)) if (value === true) yield { ...plan, [option]: false };
  for (const [i, parent] of plan.of.entries())
    for (const smaller of smallerPlans(parent)) yield { ...plan, of: plan.of.with(i, smaller) };
}
