// The manual's commands run in a shell in which kubectl and naru are mocks that record their arguments.
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../harness/processes.ts';
import { codeBlocks, codeSpans, manualPages, read } from '../../manual/pages.ts';
import { blockOf, kubernetesPages, type Step, steps } from './harness/steps.ts';

const blocksOf = (page: string): string[] =>
  codeBlocks(read(page)).flatMap(({ language, code }) => (/^(ba)?sh$/.test(language) ? code : []));

/** All commands that use kubectl. A code span that only names a subcommand is not a command. */
const commands = manualPages.flatMap((page) => [
  ...blocksOf(page).filter((code) => /kubectl|^naru kubernetes/m.test(code)),
  ...codeSpans(read(page)).filter((span) => /^kubectl .*(naru|my-cluster|delete)/.test(span)),
]);

/** The calls that do not concern the namespace of the cluster. */
const elsewhere = ['apply -n monitoring -f -', 'delete node NODE'];

function workplace(): string {
  const folder = mkdtempSync(join(tmpdir(), 'naru-manual-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'mocks'));
  // The arguments are not quoted, so that each call becomes one line.
  const record = `#!/bin/sh\nset -f\necho \${0##*/} $* >> ${folder}/calls\n`;
  for (const name of ['kubectl', 'naru']) writeFileSync(join(folder, 'mocks', name), record, { mode: 0o755 });
  writeFileSync(join(folder, 'calls'), '');
  return folder;
}

/** Runs all commands. Like an interactive shell, it continues after errors. No real program is in the `PATH`. */
async function callsAfter(preparation: string): Promise<string[]> {
  const folder = workplace();
  const subshells = commands
    .flatMap((code) => code.split(/^(?=kubectl|naru kubernetes)/m))
    .map((code) => `(:\n${code}\nwait)`);
  await run('bash', ['-c', [`PATH=${folder}/mocks`, preparation, ...subshells].join('\n')], { cwd: folder });
  const calls = readFileSync(join(folder, 'calls'), 'utf8').match(/(?<=^kubectl |^naru kubernetes ).*/gm) ?? [];
  expect(calls).toEqual(expect.arrayContaining(elsewhere));
  return calls.filter((call) => !elsewhere.includes(call));
}

test('every command uses the namespace that the reader has chosen, and none deletes a namespace', async () => {
  const calls = await callsAfter('NAMESPACE=chosen');
  expect(calls.filter((call) => call.includes(' delete ')).length).toBeGreaterThan(3);
  expect(calls.filter((call) => !/^(-n|create namespace) chosen /.test(call))).toEqual([]);
  expect(calls.filter((call) => /delete (ns|namespaces?)\b| --all(-namespaces)?( |$)| -A\b/.test(call))).toEqual([]);
});

test.each(['unset NAMESPACE', 'NAMESPACE='])('after %s, no command reaches the cluster', async (preparation) => {
  expect(await callsAfter(preparation)).toEqual([]);
});

test('the scenarios follow every block of the pages, unless it needs software that their cluster lacks', () => {
  const sources = globSync('{scenarios,harness}/*.ts', { cwd: import.meta.dirname })
    .map((file) => readFileSync(join(import.meta.dirname, file), 'utf8'))
    .join();
  const followed = (Object.keys(steps) as Step[]).filter((step) => sources.includes(`'${step}'`)).map(blockOf);
  const others = kubernetesPages
    .flatMap((page) => codeBlocks(read(page)).map(({ code }) => code))
    .filter((code) => !followed.some((block) => block.code === code));
  expect(others).toEqual(['PrometheusRule', 'naru-authority', 'keda.sh'].map((word) => expect.stringContaining(word)));
});
