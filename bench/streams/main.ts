/** Runs a part of `npm run bench -- --only streams`, for tuning. */
import { parseOptions, positiveNumber, runCommand, UsageError, wholeNumber } from '../../tests/harness/command-line.ts';
import { formatTable } from '../report.ts';
import { benchStreams } from '../workloads/streams.ts';
import { type StreamsWorkload, streamsWorkloads } from './workloads.ts';

const names = Object.keys(streamsWorkloads);
const usage = `usage: node bench/streams/main.ts [options]

  --workload NAME        ${names.join(', ')}; may be repeated
  --scale N              N times as many records (default 1)
  --without-java         measure only Naru
  --baseline DIRECTORY   also measure the Streams of another checkout, in which npm install has run
  --runs N               alternate N times between Naru and the baseline, and report the medians (default 1)
  --cpu-prof DIRECTORY   write a profile of Naru's process there, with its warm-up`;

function workloadNamed(name: string): StreamsWorkload {
  if (!names.includes(name)) throw new UsageError(`no workload is called '${name}'; there are ${names.join(', ')}`);
  return streamsWorkloads[name] as StreamsWorkload;
}

await runCommand(async () => {
  const values = parseOptions(process.argv.slice(2), {
    workload: { type: 'string', multiple: true },
    scale: { type: 'string', default: '1' },
    'without-java': { type: 'boolean' },
    baseline: { type: 'string' },
    runs: { type: 'string', default: '1' },
    'cpu-prof': { type: 'string' },
    help: { type: 'boolean' },
  });
  if (values.help) {
    console.log(usage);
    return 0;
  }
  const figures = await benchStreams({
    workloads: (values.workload ?? names).map(workloadNamed),
    scale: positiveNumber('scale', values.scale),
    withJava: !values['without-java'],
    baseline: values.baseline,
    runs: wholeNumber('runs', values.runs),
    nodeOptions: values['cpu-prof'] === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${values['cpu-prof']}`],
  });
  console.log(formatTable(figures));
  return 0;
});
