/**
 * Whether two names differ by two swapped letters, or by one letter that is doubled, makes a plural, or is missing from
 * a long name. A replaced letter does not count, because `user_id` and `user_ip` are both right.
 */
export function isSlip(a: string, b: string): boolean {
  const [short, long] = a.length <= b.length ? [a, b] : [b, a];
  if (long.length > short.length + 1 || long.length < 3 || a === b) return false;
  let at = 0;
  while (short[at] === long[at]) at++;
  const [before, letter, rest] = [long.slice(0, at), long.charAt(at), long.slice(at + 1)];
  if (/\d/.test(letter)) return false;
  if (short.length < long.length)
    return short === before + rest && (long.length > 4 || before.endsWith(letter) || letter + rest === 's');
  const isSwapped = short === before + rest.charAt(0) + letter + rest.slice(1);
  return isSwapped || undoubled(a) === undoubled(b);
}

const undoubled = (name: string): string => name.replace(/(\D)\1/g, '$1');
