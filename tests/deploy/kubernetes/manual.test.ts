// The manual's commands for Kubernetes run in a shell in which kubectl is a mock that records its arguments.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../harness/processes.ts';
import { codeBlocks, codeSpans, manualPages, read, root } from '../../manual/pages.ts';

const blocksOf = (page: string): string[] =>
  codeBlocks(read(page)).flatMap(({ language, code }) => (/^(ba)?sh$/.test(language) ? code : []));

/** All commands that use kubectl. A code span that only names a subcommand is not a command. */
const commands = manualPages.flatMap((page) => [
  ...blocksOf(page).filter((code) => code.includes('kubectl')),
  ...codeSpans(read(page)).filter((span) => /^kubectl .*(naru|my-cluster|delete)/.test(span)),
]);

/** The calls that do not concern the namespace of the cluster. */
const elsewhere = ['apply -n monitoring -f -', 'delete node NODE'];

function workplace(): string {
  const folder = mkdtempSync(join(tmpdir(), 'naru-manual-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'mocks'));
  // The arguments are not quoted, so that each call becomes one line.
  writeFileSync(join(folder, 'mocks/kubectl'), `#!/bin/sh\nset -f\necho kubectl $* >> ${folder}/calls\n`, {
    mode: 0o755,
  });
  writeFileSync(join(folder, 'calls'), '');
  return folder;
}

/** Runs all commands. Like an interactive shell, it continues after errors. No real program is in the `PATH`. */
async function callsAfter(preparation: string): Promise<string[]> {
  const folder = workplace();
  const subshells = commands.flatMap((code) => code.split(/^(?=kubectl)/m)).map((code) => `(:\n${code}\n)`);
  await run('bash', ['-c', [`PATH=${folder}/mocks`, preparation, ...subshells].join('\n')], { cwd: folder });
  const calls = readFileSync(join(folder, 'calls'), 'utf8').match(/(?<=^kubectl ).*/gm) ?? [];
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

test('repeating the installation keeps the password, and git ignores all secrets', async () => {
  const folder = workplace();
  symlinkSync(join(root, 'deploy'), join(folder, 'deploy'));
  const steps = blocksOf('docs/operations/kubernetes.md').filter((code) => /^NAMESPACE=|create secret/.test(code));
  const options = { cwd: folder, env: { PATH: `${folder}/mocks${delimiter}${process.env.PATH}` } };
  const install = async (): Promise<string> => {
    expect(await run('bash', ['-ec', steps.join('\n')], options)).toMatchObject({ status: 0 });
    return readFileSync(join(folder, 'certificates/password'), 'utf8');
  };
  const password = await install();
  expect(password).toMatch(/^[0-9a-f]{48}\n$/);
  expect(await install()).toBe(password);
  const added = await run('sh', ['-c', 'git init --quiet && git add --dry-run .'], options);
  expect(added.stdout).toContain('calls');
  expect(added.stdout).not.toContain('certificates');
}, 120_000);
