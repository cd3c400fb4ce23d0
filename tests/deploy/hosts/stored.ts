import { join } from 'node:path';
import type { Results } from '../part.ts';
import type { World } from './world.ts';

const count = 300;
const committed = 100;

/** Runs the tools in the folder `bin` against a cluster. */
export interface Tools extends Pick<World, 'must'> {
  readonly bin: string;
  readonly connection: readonly string[];
}

/**
 * Writes records and commits the offsets of a group. Returns a check that the cluster still has both and accepts
 * writes, which can use the tools of another release.
 */
export async function storeRecords(earlier: Tools): Promise<(later: Tools, results: Results) => Promise<void>> {
  await run(earlier, 'topics', '--create --topic stored --partitions 3 --replication-factor 3');
  await write(earlier);
  await read(earlier, `--group readers --max-messages ${committed}`);
  const records = await read(earlier, `--max-messages ${count}`);
  const offsets = await committedOffsets(earlier);
  return async (later, results) => {
    const found = await read(later, `--max-messages ${count}`);
    const isWhole = found.length === count && found.join() === records.join();
    results.check('all records are at their offsets', isWhole, `${found.length} records: ${found.slice(0, 3)}`);
    const kept = await committedOffsets(later);
    const isKept = kept.length > 0 && kept.join() === offsets.join();
    results.check("the group's offsets are kept", isKept, `${offsets} → ${kept}`);
    await write(later);
    const rest = await read(later, `--group readers --max-messages ${2 * count - committed}`);
    results.check('the group reads the rest and new records', rest.length === 2 * count - committed, `${rest.length}`);
  };
}

async function run(tools: Tools, name: string, argv: string): Promise<string[]> {
  const output = await tools.must(join(tools.bin, `kafka-${name}.sh`), ...tools.connection, ...argv.split(' '));
  return output.split('\n').filter(Boolean).sort();
}

function write(tools: Tools): Promise<unknown> {
  return run(tools, 'verifiable-producer', `--topic stored --max-messages ${count}`);
}

function read(tools: Tools, argv: string): Promise<string[]> {
  const format = '--property print.partition=true --property print.offset=true';
  return run(tools, 'console-consumer', `--topic stored --from-beginning --timeout-ms 30000 ${format} ${argv}`);
}

async function committedOffsets(tools: Tools): Promise<string[]> {
  const rows = await run(tools, 'consumer-groups', '--describe --group readers');
  return rows.flatMap((row) => /^readers +stored +(\d+) +(\d+)/.exec(row)?.slice(1).join(':') ?? []);
}
