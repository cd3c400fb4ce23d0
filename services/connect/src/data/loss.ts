import { DataError } from '../api/errors.ts';

export const lossSetting = {
  'lossy.conversions': {
    type: 'string',
    default: 'fail',
    oneOf: ['fail', 'allow'],
    doc: 'Whether a value that would change is an error of its record, or is converted.',
  },
} as const;

export type LossMode = (typeof lossSetting)['lossy.conversions']['oneOf'][number];

/** Receives a description of a loss and its remedy, without the value. Throws unless the loss is allowed. */
export type LossHandler = (problem: string) => void;

export function lossHandler(mode: LossMode): LossHandler {
  return handlerOf(mode, 'lossy.conversions');
}

/** Returns the handler of a converter, whose settings have a prefix. */
export function converterLosses(mode: LossMode, part: string): LossHandler {
  return handlerOf(mode, `${part}.converter.lossy.conversions`);
}

/** Returns the handler of a transform, which does not know its alias. */
export function transformLosses(mode: LossMode): LossHandler {
  return handlerOf(mode, 'transforms.ALIAS.lossy.conversions');
}

function handlerOf(mode: LossMode, setting: string): LossHandler {
  return (problem) => {
    if (mode !== 'allow') throw new DataError(`${problem}, or accept the change with ${setting}=allow`);
  };
}
