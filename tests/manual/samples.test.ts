// Every TypeScript sample in the manual compiles against the sources of the public API.
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../harness/processes.ts';
import { codeBlocks, manualPages, read, readmes, root } from './pages.ts';

const timeoutMs = 180_000;

/** Declares the names that a sample may use without defining or importing them. */
const context = `
import type * as sdk from 'naru';
import type { Topology } from 'naru/streams';

declare global {
  const Client: typeof sdk.Client;
  const client: sdk.Client;
  const producer: sdk.Producer;
  const consumer: sdk.Consumer;
  const admin: sdk.Admin;
  const topology: Topology;
  const records: Iterable<sdk.ProducerRecord>;
  const tokens: { current(): Promise<string> };
  const readFile: typeof import('node:fs/promises').readFile;
  function handle(record: unknown, signalOrContext?: object): Promise<void>;
}
`;

/** Declares the parts of other packages that samples use. The project does not install these packages. */
const otherPackages = `
declare module '@nestjs/common' {
  export function Injectable(): (target: unknown, context: unknown) => void;
  export function Module(parts: Record<string, unknown[]>): (target: unknown, context: unknown) => void;
  export class Logger {
    constructor(context: string);
    log(message: unknown): void;
    error(message: unknown): void;
  }
}
declare module '@nestjs/core' {
  export const NestFactory: {
    createApplicationContext(module: unknown): Promise<{ enableShutdownHooks(): void }>;
  };
}
`;

/** The package `naru` exists only after a build, so the samples import its sources. */
const paths = {
  naru: [join(root, 'services/client/src/index.ts')],
  'naru/connect': [join(root, 'services/connect/src/index.ts')],
  'naru/opentelemetry': [join(root, 'services/client/src/opentelemetry/index.ts')],
  'naru/schema-registry': [join(root, 'services/schema-registry/src/index.ts')],
  'naru/streams': [join(root, 'services/streams/src/index.ts')],
  'naru/testing': [join(root, 'services/testing/src/index.ts')],
};

/** Returns one module per sample. Its name and line numbers are those of the page, so errors are easy to locate. */
function samplesOf(page: string): [name: string, code: string][] {
  return codeBlocks(read(page))
    .filter(({ language }) => language === 'ts' || language === 'typescript')
    .map(({ code, line }) => [`${page.replaceAll('/', '_')}_${line}.ts`, `${'\n'.repeat(line)}${code}export {};\n`]);
}

test('every TypeScript sample compiles', { timeout: timeoutMs }, async () => {
  const samples = [...manualPages, ...readmes].flatMap(samplesOf);
  expect(samples.length).toBeGreaterThan(40);

  const directory = await mkdtemp(join(tmpdir(), 'naru-samples-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await symlink(join(root, 'node_modules'), join(directory, 'node_modules'));
  const compilerOptions = { noUnusedLocals: false, paths };
  const project = { extends: join(root, 'tsconfig.json'), compilerOptions, include: ['*.ts'], exclude: [] };
  const files = new Map(samples)
    .set('context.ts', context)
    .set('other-packages.d.ts', otherPackages)
    .set('tsconfig.json', JSON.stringify(project))
    .set('package.json', '{"type":"module"}');
  for (const [name, text] of files) await writeFile(join(directory, name), text);

  const compiler = join(root, 'node_modules/typescript/bin/tsc');
  const output = await run(process.execPath, [compiler], { cwd: directory, timeoutMs });
  expect(output).toEqual({ status: 0, stdout: '', stderr: '' });
});
