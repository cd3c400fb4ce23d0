import { statSync } from 'node:fs';
import { relative } from 'node:path';
import { parseOptions, runCommand, UsageError } from '../../tests/harness/command-line.ts';
import { CheckRecord } from './record.ts';
import { requirements } from './requirements.ts';

const usage = `npm run checks -- [--merge FILE] [--save]
Lists the checks of a release that the current code has not passed, with the commands that run them.
   --save         write the results of the current code to .ci/checks.jsonl, which can be committed or copied
   --merge FILE   add the checks.jsonl of another machine, and save; can be repeated
Exit status 0: the list is empty. 1: it is not. 2: wrong arguments.`;

await runCommand(async () => {
  const {
    merge = [],
    save,
    help,
  } = parseOptions(process.argv.slice(2), {
    merge: { type: 'string', multiple: true },
    save: { type: 'boolean' },
    help: { type: 'boolean' },
  });
  if (help) {
    console.log(usage);
    return 0;
  }
  const record = new CheckRecord();
  for (const file of merge) {
    if (!statSync(file, { throwIfNoEntry: false })?.isFile()) throw new UsageError(`--merge: ${file} is not a file`);
    record.read(file);
  }
  const all = await requirements(record);
  if (save || merge.length > 0) {
    const file = record.save(new Set(all.flatMap(({ checks }) => checks.map(({ suite }) => suite.hash))));
    console.error(`Saved ${relative('.', file)}.`);
  }
  const open = all.flatMap(({ stage, checks, objection }) => {
    const { length } = checks.filter((check) => !record.hasPassed(check));
    const reason =
      length === 0 ? objection : `${checks.length === 1 ? '' : `${length} of ${checks.length} `}not passed`;
    const command = stage.isSweep ? stage.command : `.ci/run nightly --resume ${stage.name}`;
    return reason === undefined ? [] : [`${stage.name.padEnd(14)} ${reason.padEnd(26)} ${command}`];
  });
  if (open.length === 0) console.error('The current code has passed all checks.');
  else console.log(open.join('\n'));
  return open.length === 0 ? 0 : 1;
});
