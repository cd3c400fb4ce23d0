import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { expect } from 'vitest';
import { freePortOffset } from '../harness/ports.ts';
import { Program } from '../harness/processes.ts';

const connector = `
import { writeFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';
import { sink } from 'naru/connect';

export default sink({
  config: {},
  start: () => ({ put: ([{ topic, value }]) => writeFileSync(topic, JSON.stringify({ value, isMainThread })) }),
});
`;

/** An installation has neither the sources of the page nor a bundler. */
async function checkConsolePage(origin: string): Promise<void> {
  const read = async (path: string | undefined): Promise<string> => (await fetch(origin + path)).text();
  expect(await read(/src="(.+?)"/.exec(await read('/console'))?.[1])).toContain('Skip to the content');
}

/** Sends a line through each converter of the registry to a user's connector, so that lazy chunks are loaded. */
export async function checkInstalledConnect(naru: string, parent: string, node: string): Promise<void> {
  const cwd = await mkdtemp(join(parent, 'connect-'));
  await writeFile(join(cwd, 'own.mjs'), connector);
  await writeFile(join(cwd, 'in.txt'), 'hello\n');
  const offset = await freePortOffset(1, 1);
  const argv = `cluster start --brokers 1 --coordinators 1 --port-offset ${offset} --connect --schema-registry`;
  const cluster = new Program(naru, argv.split(' '), {
    cwd,
    env: { PATH: dirname(node) + delimiter + process.env.PATH },
  });
  const put = async (name: string, format: string, settings: object): Promise<void> => {
    const converter = {
      'value.converter': `${format}Converter`,
      'value.converter.schema.registry.url': `http://localhost:${8081 + offset}`,
    };
    const response = await fetch(`http://localhost:${8083 + offset}/connectors/${name}-${format}/config`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ ...converter, ...settings }),
    });
    expect(response.status, await response.text()).toBe(201);
  };
  try {
    await cluster.waitUntilReady('the cluster', () => cluster.stdout.includes('Connect: '));
    expect((await fetch(`http://localhost:${8083 + offset}/connector-plugins`)).status).toBe(200);
    await checkConsolePage(`http://localhost:${9404 + offset}`);
    for (const format of ['Avro', 'Protobuf', 'JsonSchema']) {
      const hoist = { transforms: 'h', 'transforms.h.type': 'HoistField$Value', 'transforms.h.field': 'line' };
      await put('in', format, { 'connector.class': 'FileStreamSource', file: 'in.txt', topic: format, ...hoist });
      const often = { 'consumer.override.metadata.max.age.ms': '200' };
      // Node 20 mishandles a negated class in a repeated group.
      await put('out', format, {
        ...often,
        'connector.class': './own.mjs',
        'topics.regex': `(?:[^_]\\S)+${format.slice(2)}`,
      });
      const log = (): Promise<string> => readFile(join(cwd, '.naru/connect/node.log'), 'utf8');
      await expect
        .poll(() => readFile(join(cwd, format), 'utf8').catch(log), { timeout: 60_000 })
        .toBe('{"value":{"line":"hello"},"isMainThread":false}');
    }
  } finally {
    await cluster.stop();
    await rm(cwd, { recursive: true });
  }
}
