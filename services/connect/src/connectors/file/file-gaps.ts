import type { SourceContext } from '../../api/connector.ts';
import { ConnectError, DataError } from '../../api/errors.ts';
import type { Gap } from '../../api/warnings.ts';

type Cause = Omit<Gap, 'place'>;
type Reporters = Pick<SourceContext<unknown>, 'errors' | 'warnings'>;

const manual = (text: string): Cause['steps'] => [{ kind: 'manual', text }];

/** The causes of the gaps of the sources that read files. */
export const fileGaps = {
  missing: {
    id: 'missing-file',
    message: 'a file is gone, so later lines of it and the files that followed it may be missing',
    steps: manual(
      'Keep rotated files for longer than the connector may be stopped. If they leave the directory, set ' +
        "'rotate.directory'. Load the missing lines with a second connector.",
    ),
  },
  overwritten: {
    id: 'overwritten-file',
    message: 'a file was truncated or replaced and has no rotated copy, so the lines after the offset may be missing',
    steps: manual(
      "Rotate the file instead of truncating it. If copies leave the log's directory, set 'rotate.directory'.",
    ),
  },
  doubtful: {
    id: 'doubtful-file',
    message: 'the log has not changed since a numbered file was begun, which may continue it but is not read',
    steps: manual("Set 'rotate.file.pattern' to a regular expression for the names of such files, or to 'none'."),
  },
  foreign: {
    id: 'foreign-file',
    message: 'lines of another log were sent, because its file seemed to continue this one',
    steps: manual(
      "Discard their records, and set 'rotate.file.pattern' to 'none'. If the file does belong to the log, set it to " +
        'a regular expression for the names of such files instead.',
    ),
  },
  unreadable: {
    id: 'unreadable-file',
    message: 'a file that cannot be read is skipped because of errors.tolerance=all',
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
    message: 'a record has only the beginning of its line, because the writer of the file paused inside of it',
    steps: manual("Discard that record, and raise 'file.complete.ms'."),
  },
  skipped: {
    id: 'skipped-line',
    message: 'lines are skipped because of errors.tolerance=all',
    steps: manual('Correct the lines or the settings, and load the lines again.'),
  },
} as const satisfies Record<string, Cause>;

/** Fails the task, unless `errors.tolerance=all` turns the problem into a gap. */
export function stopOrReport({ errors, warnings }: Reporters, gap: Gap, problem: string): void {
  errors.report(new DataError(`${gap.place}: ${problem}`));
  warnings?.reportGap(gap);
}

export function reportUnreadable(context: Reporters, place: string, reason: string): void {
  const remedy = "make it readable as plain text or gzip under the same name, or set 'errors.tolerance=all' to skip it";
  stopOrReport(context, { ...fileGaps.unreadable, place: `${place}: ${reason}` }, remedy);
}

export function doubtAbout(path: string, reason: string): ConnectError {
  return new ConnectError(
    `${path} may have lines of the log, because ${reason}: set 'rotate.file.pattern' to a regular expression for ` +
      "the names of such files to read them, or to 'none' to leave them out",
  );
}
