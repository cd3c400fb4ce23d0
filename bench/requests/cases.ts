import { type Filling, fillings, type Kind, RequestGenerator, type Shape, type Values } from './generator.ts';
import { commonValues, type Recipe, recipes, recipesOf } from './recipes.ts';
import { listsOf, type ServedApi, servedApis } from './served-apis.ts';

export interface Case {
  readonly name: string;
  readonly api: ServedApi;
  readonly recipe: Recipe;
  readonly values: Values;
  readonly shape: Shape;
  /** Whether an error that the recipe does not expect fails the case. */
  readonly mustSucceed: boolean;
}

const protectedKinds: readonly Kind[] = ['topic', 'group', 'consumers', 'streams', 'queue', 'transactional'];

/** Leaves out the fillings that would give the same request as `existing`. */
function fillingsOf(api: ServedApi, values: Values, shape: Shape): Filling[] {
  const existing = new RequestGenerator(api, values, shape);
  const padded = new RequestGenerator(api, values, { ...shape, filling: 'padded' });
  return fillings.filter((filling) => {
    if (filling === 'padded') return padded.length > existing.length;
    return filling !== 'denied' || protectedKinds.some((kind) => existing.kinds.has(kind));
  });
}

function* casesOf(api: ServedApi, recipe: Recipe): Iterable<Case> {
  const values = { ...commonValues, ...recipe.values };
  const form = api.protocol === 'Kafka' ? `v${api.version}` : 'gRPC';
  const title = `${api.name} (${form})${recipe.label ? `, ${recipe.label}` : ''}`;
  const lists = listsOf(api.fields);
  const isServed = recipe.errors !== 'any';
  // A stream does not answer a request without entries.
  const isStream = api.protocol === 'gRPC' && api.method.kind === 'stream';
  if (recipe.lists?.includes('*') ?? (recipe.label === undefined && !isStream))
    yield { name: title, api, recipe, values, shape: { list: '*' }, mustSucceed: isServed && lists.length === 0 };
  for (const list of lists.filter((path) => recipe.lists?.includes(path) ?? true)) {
    const last = list.split('.').at(-1) as string;
    const shape = { list, lengthMax: recipe.lengths?.[last] };
    for (const filling of recipe.fillings ?? fillingsOf(api, values, shape)) {
      const mustSucceed = isServed && filling === 'existing' && !recipe.invalid?.includes(last);
      yield { name: `${title}, ${filling} ${list}`, api, recipe, values, shape: { ...shape, filling }, mustSucceed };
    }
  }
}

/** A case for each filling of each list of each API. */
export function allCases(): Case[] {
  const order = Object.keys(recipes);
  return servedApis
    .toSorted((a, b) => order.indexOf(a.name) - order.indexOf(b.name))
    .flatMap((api) => recipesOf(api.name).flatMap((recipe) => [...casesOf(api, recipe)]));
}
