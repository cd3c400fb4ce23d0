import { identifyErrors } from '@naru/runtime';

/** See `identifyErrors`. Up to release 0.5.0, only its name and its `traits` identify an error class of the SDK. */
export function identifyClientErrors(classes: Parameters<typeof identifyErrors>[1]): void {
  identifyErrors('client', classes, (value, name) => {
    for (
      let type = value.constructor;
      typeof type === 'function' && 'traits' in type;
      type = Object.getPrototypeOf(type)
    ) {
      if (type.name === name) return true;
    }
    return false;
  });
}
