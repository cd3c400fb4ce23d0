import type { BuiltIn } from '../api/plugin.ts';
import type { PredicatePlugin, TransformPlugin } from '../api/transform.ts';

export const builtInTransforms: readonly BuiltIn<TransformPlugin>[] = [];

export const builtInPredicates: readonly BuiltIn<PredicatePlugin>[] = [];
