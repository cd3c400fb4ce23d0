type ErrorClass = abstract new (...parameters: never[]) => Error;

const hasInstance = Function.prototype[Symbol.hasInstance];

/**
 * Makes the public error classes of a library independent of how an application is built. Each class gets its key as
 * its name, because a minifier renames classes but not keys. `instanceof` also accepts an error of the same class from
 * another copy of the library. Copies of different releases meet, so the symbols must never change.
 */
export function identifyErrors(library: string, classes: Readonly<Record<string, ErrorClass>>): void {
  // Copies of 0.9.x look for this mark before that of the class.
  const libraryMark = Symbol.for(`naru.${library}`);
  for (const [name, errorClass] of Object.entries(classes)) {
    const mark = Symbol.for(`naru.${library}.${name}`);
    Object.defineProperties(errorClass.prototype, { [libraryMark]: { value: true }, [mark]: { value: true } });
    Object.defineProperty(errorClass, 'name', { value: name });
    Object.defineProperty(errorClass, Symbol.hasInstance, {
      configurable: true,
      value(this: ErrorClass, value: unknown): boolean {
        // The application's subclasses inherit this method.
        if (this !== errorClass) return hasInstance.call(this, value);
        return typeof value === 'object' && value !== null && mark in value;
      },
    });
  }
}
