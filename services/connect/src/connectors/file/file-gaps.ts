import type { Gap } from '../../api/warnings.ts';

type Cause = Omit<Gap, 'place'>;

const manual = (text: string): Cause['steps'] => [{ kind: 'manual', text }];

/** The causes of the gaps of the sources that read files. */
export const fileGaps = {
  missing: {
    id: 'missing-file',
    message: 'a file is gone, so later lines of it and the files that followed it may be missing',
    steps: manual(
      'Keep rotated files for longer than the connector may be stopped. If they move to another directory, set ' +
        "'rotate.directory'. Load the missing lines with a second connector.",
    ),
  },
  overwritten: {
    id: 'overwritten-file',
    message: 'a file was truncated or replaced and has no rotated copy, so the lines after the offset may be missing',
    steps: manual(
      "Rotate the file instead of truncating it. If copies go to another directory, set 'rotate.directory'.",
    ),
  },
  unreadable: {
    id: 'unreadable-file',
    message: 'a file cannot be read',
    steps: manual(
      "Give the worker's user access to the file, and compress rotated files only with gzip. Load the missing lines " +
        'with a second connector.',
    ),
  },
  forbidden: {
    id: 'forbidden-file',
    message: 'the worker has no permission to read a file',
    steps: manual("Give the worker's user access to the file. It is then read."),
  },
  deleted: {
    id: 'deleted-file',
    message: 'a file was deleted or renamed before it was read to its end',
    steps: manual('Put the file back, and delete files only after their offset has reached their size.'),
  },
  splitLine: {
    id: 'split-line',
    message: 'a line of a rotated file became two records, because its writer paused inside of it',
    steps: manual("Raise 'file.complete.ms'."),
  },
  invalidBytes: {
    id: 'invalid-bytes',
    message: 'bytes that are not UTF-8 are replaced with U+FFFD',
    steps: manual("Set 'encoding' to the character set of the file."),
  },
  skipped: {
    id: 'skipped-line',
    message: 'lines are skipped because of errors.tolerance=all',
    steps: manual('Correct the lines or the settings, and load the lines again.'),
  },
} as const satisfies Record<string, Cause>;
