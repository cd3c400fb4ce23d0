import type { Mutant } from './mutant.ts';

type Rule = readonly [name: string, file: string, line: string, wrong: string];

const broker = 'services/broker/src/';

function mutantsOf(guard: string, test: string, rules: readonly Rule[]): Mutant[] {
  return rules.map(([name, file, line, wrong]) => ({ name, file: broker + file, line, wrong, guard, test }));
}

/** Wrong rules about which log a file belongs to, and which records a removal refers to. */
export const identityMutants: readonly Mutant[] = [
  ...mutantsOf('row 98', `${broker}log/foreign-files.test.ts`, [
    [
      'continue-another-history',
      'log/journal/journal-replay.ts',
      'if (await hasOtherHistory(file, run)) {',
      'if (false) {',
    ],
    [
      'believe-a-file-without-proof',
      'log/files/file-proofs.ts',
      'const actual = bytes && crc32c(bytes);',
      'return bytes;',
    ],
    ['believe-a-snapshot-of-another-epoch', 'log/recovery.ts', 'proofs.epochs = recovered.epochs;', ''],
    ['believe-a-foreign-segment', 'log/recovery.ts', 'if (foreign) this.#setSyncedDamage(segment, foreign);', ''],
    [
      'believe-a-foreign-index',
      'log/segment/segment.ts',
      'return content && (await this.#isDescribedBy(content)) ? content : undefined;',
      'return content;',
    ],
    [
      'believe-a-foreign-checkpoint',
      'log/files/checkpoint-file.ts',
      'for (const name of foreign) offsets.delete(name);',
      '',
    ],
  ]),
];
