// Where the golden files, which Java wrote, differ from Naru on purpose. docs/reference/streams-java.md says why,
// and the definitions in ./properties judge the results.

/** The files of other topologies must be equal to Java's. `golden/deviations.diff` has the lines that differ. */
export const deviations: readonly (readonly [topology: RegExp, reason: string])[] = [
  [/^tumbling-emit-on-close$/, 'A window is emitted even after a pause that exceeds the retention.'],
  [/^foreign-key-burst$/, 'A result is deleted although its row has changed again before the response.'],
  [/^(session-count|sliding-aggregate)$/, 'A row is retained while an open window depends on it.'],
  [/^suppress-session(-retention)?$/, 'A session is emitted when it has closed, and is not extended afterwards.'],
  [/^cogroup-hopping$/, 'An expired window does not restart from the initial value.'],
  [/^(optimized-)?self-join$/, 'A record is retained while an open window depends on it.'],
  [/^stream-(left|outer)-join(-grace)?$/, 'An unmatched record is emitted exactly when its window closes.'],
  [/^versioned-table-join$/, 'A versioned table receives the same updates as without a cache.'],
  [/versioned/, 'The last changelog record of a key is its latest version.'],
];

const zero = '0{16}';
/** A length of 8 and the count 0, in a suppression buffer. The length -1 is null, and -2 repeats the prior value. */
const priorZero = new RegExp(`00000008${zero}(fffffffe|00000008[0-9a-f]{16})(?=00000008[0-9a-f]{32}@0 #v)`, 'g');

/**
 * Without a cache, Java sends the initial count 0 as the old value of a new row. Returns its records
 * as they are without that value.
 */
export function withoutInitialCounts(topology: string, text: string): string {
  if (topology === 'count-regroup') return text.replace(/^\S+ 0=.*\n/gm, '');
  if (topology === 'windows-regroup')
    return text.replace(new RegExp(`\\|10(0{15}1)${zero}02@`, 'g'), (_, one) => `|${one}01@`);
  return text.replace(priorZero, (_, old) => `ffffffff${old === 'fffffffe' ? 'ffffffff' : old}`);
}
