import { resolve } from 'node:path';
import { checkOutRelease } from '../../compatibility/release-code.ts';
import { releases } from '../../compatibility/releases.ts';
import { parseOptions, runCommand, wholeNumber } from '../../harness/command-line.ts';
import { obtainProgram } from '../harness/programs.ts';
import { loadFileSource } from './driven-source.ts';
import { runSchedule } from './schedule.ts';

const usage = `usage: npm run sim:rotation -- [options]

Runs FileStreamSource through generated schedules of writes, rotations by logrotate, pauses, kills and restarts.

  --schedules N    the number of schedules (default 500)
  --from SEED      the first seed (default 1)
  --source SOURCE  takes the connector from a release, such as 0.8.0, or from the directory of an installed checkout
  --reports N      the number of failed schedules to print (default 1)`;

await runCommand(async () => {
  const values = parseOptions(process.argv.slice(2), {
    schedules: { type: 'string', default: '500' },
    from: { type: 'string', default: '1' },
    source: { type: 'string' },
    reports: { type: 'string', default: '1' },
    help: { type: 'boolean' },
  });
  if (values.help) {
    console.log(usage);
    return 0;
  }
  const [from, count] = [wholeNumber('from', values.from, 0), wholeNumber('schedules', values.schedules)];
  const reports = wholeNumber('reports', values.reports, 0);
  const release = Object.values(releases).find(({ version }) => version === values.source);
  const source = await loadFileSource(release ? checkOutRelease(release) : values.source && resolve(values.source));
  const logrotate = await obtainProgram('logrotate', { debian: 'logrotate' });
  const total = { failed: 0, lines: 0, warned: 0, offsetBytes: 0 };
  for (let seed = from; seed < from + count; seed++) {
    const { violations, transcript, lines, gaps, offsetBytesMax } = await runSchedule(seed, source, logrotate);
    total.lines += lines;
    total.warned += Number(gaps > 0);
    total.offsetBytes = Math.max(total.offsetBytes, offsetBytesMax);
    if (violations.length === 0) continue;
    console.log(`seed ${seed}: ${violations[0]}`);
    if (total.failed++ < reports) console.log(transcript.map((line) => `    ${line}`).join('\n'));
  }
  const { failed, lines, warned, offsetBytes } = total;
  console.log(`${count} schedules with ${lines} lines, ${warned} with a warning, ${failed} failed`);
  console.log(`the largest offset has ${offsetBytes} bytes`);
  return Number(failed > 0);
});
