import type { ConverterPlugin } from '../api/converter.ts';
import type { BuiltIn } from '../api/plugin.ts';

export const builtInConverters: readonly BuiltIn<ConverterPlugin>[] = [];
