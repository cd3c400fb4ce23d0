// JavaScript has no compiler that finds a misnamed field, so the default of the intended field would silently apply.

/** Returns the name in lower case and without separators. */
export function plainName(name: string): string {
  return name.toLowerCase().replace(/[_.-]/g, '');
}

/**
 * Whether `name` is probably meant to be `known`: it differs in case, separators, a unit or a slip of the keyboard. An
 * object may also have fields of the application, so a short name allows only one slip.
 */
export function resembles(name: string, known: string): boolean {
  const [given, wanted] = [plainName(name), plainName(known)];
  if (given[0] !== wanted[0]) return false;
  return `${given}ms` === wanted || isWithinSlips(given, wanted, wanted.length < 8 ? 1 : 2);
}

/** A slip adds, omits or replaces a letter, or swaps two letters. */
function isWithinSlips(a: string, b: string, slips: number): boolean {
  if (a === b) return true;
  if (slips === 0 || Math.abs(a.length - b.length) > slips) return false;
  let at = 0;
  while (a[at] === b[at]) at++;
  const skip = (ofA: number, ofB: number): boolean => isWithinSlips(a.slice(at + ofA), b.slice(at + ofB), slips - 1);
  return skip(1, 0) || skip(0, 1) || skip(1, 1) || (a[at] === b[at + 1] && a[at + 1] === b[at] && skip(2, 2));
}
