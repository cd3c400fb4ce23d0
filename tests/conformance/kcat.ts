import { Unavailable } from '../harness/installed.ts';
import { type Output, run } from '../harness/processes.ts';
import { librdkafkaSettings } from './security/access.ts';
import type { Command, Connect, ConsumedRecord, Result, ThirdPartyClient } from './third-party-client.ts';

const cannot: Result = { unsupported: 'it has no admin commands' };
/** The arguments that specify the servers and the connection settings. */
type Place = readonly string[];
/** Separates key and value. No key contains it. */
const separator = '|';

/** kcat from the system's packages. Its old librdkafka (2.0.2 in Debian 12) is strict about API versions. */
export const kcat: ThirdPartyClient = {
  name: 'kcat',
  prepare: async () => {
    const { status } = await run('kcat', ['-V']);
    if (status !== 0) throw new Unavailable('kcat is not installed (apt-get install kcat)');
    return {
      run: async (servers, commands) => {
        const results: Result[] = [];
        let place: Place | undefined = ['-b', servers];
        for (const command of commands) {
          if (command.do === 'connect') place = placeOf(command);
          results.push(
            place === undefined ? { unsupported: 'it cannot be given a token' } : await execute(place, command),
          );
        }
        return results;
      },
    };
  },
};

function placeOf({ servers, access }: Connect): Place | undefined {
  if (access.token !== undefined) return undefined;
  return ['-b', servers, ...Object.entries(librdkafkaSettings(access)).flatMap((pair) => ['-X', pair.join('=')])];
}

async function execute(place: Place, command: Command): Promise<Result> {
  switch (command.do) {
    case 'connect':
      return { value: null };
    case 'version': {
      const { stdout } = await run('kcat', ['-V']);
      return { value: stdout.match(/Version [\d.]+|librdkafka [\d.]+/g)?.join(', ') ?? stdout };
    }
    case 'produce':
      return produce(place, command);
    case 'consume':
      return consume(place, command);
    case 'consumeInGroup':
      return consumeInGroup(place, command);
    case 'offsets':
      return offsets(place, command);
    case 'seek': {
      const where = ['-t', command.topic, '-p', String(command.partition), '-o', String(command.offset)];
      const output = await run('kcat', [...place, '-C', ...where, '-c', '1', '-e', '-q', '-J']);
      return resultOf(output, (stdout) => recordsOf(stdout)[0]?.offset);
    }
    case 'brokers':
      return resultOf(await run('kcat', [...place, '-L', '-J']), (stdout) => JSON.parse(stdout).brokers.length);
    case 'members':
      return { unsupported: 'each run is a single member' };
    default:
      return cannot;
  }
}

async function produce(place: Place, command: Extract<Command, { do: 'produce' }>): Promise<Result> {
  const { topic, acks, codec, idempotent, records } = command;
  const settings = [`acks=${acks}`, 'partitioner=murmur2_random', `enable.idempotence=${idempotent}`, 'linger.ms=5'];
  const argv = [...place, '-P', '-t', topic, '-K', separator, '-H', 'h=x', '-z', codec];
  for (const setting of settings) argv.push('-X', setting);
  const input = records.map(({ key, value }) => `${key}${separator}${value}\n`).join('');
  return resultOf(await run('kcat', argv, { input }), () => null);
}

async function consume(place: Place, command: Extract<Command, { do: 'consume' }>): Promise<Result> {
  // Without a group kcat reads all partitions to their ends.
  const argv = [...place, '-C', '-t', command.topic, '-o', 'beginning', '-e', '-q', '-J'];
  return resultOf(await run('kcat', argv), recordsOf);
}

async function consumeInGroup(place: Place, command: Extract<Command, { do: 'consumeInGroup' }>): Promise<Result> {
  const { topic, group, count, protocol } = command;
  if (protocol !== 'classic') return { unsupported: 'its librdkafka is older than KIP-848' };
  const argv = [...place, '-G', group, '-c', String(count), '-q', '-J', '-X', 'auto.offset.reset=earliest', topic];
  return resultOf(await run('kcat', argv, { timeoutMs: 20_000 }), recordsOf);
}

function recordsOf(stdout: string): ConsumedRecord[] {
  return stdout
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const { partition, offset, key, payload, headers } = JSON.parse(line);
      return { partition, offset, key, value: payload, headers: { [headers[0]]: headers[1] } };
    });
}

async function offsets(place: Place, command: Extract<Command, { do: 'offsets' }>): Promise<Result> {
  const { topic, partition, at } = command;
  const timestamp = at === 'latest' ? -1 : at === 'earliest' ? -2 : at;
  const output = await run('kcat', [...place, '-Q', '-t', `${topic}:${partition}:${timestamp}`]);
  return resultOf(output, (stdout) => Number(/offset (-?\d+)/.exec(stdout)?.[1]));
}

/**
 * The error contains the complete output of kcat. The cause is not in the last lines, because kcat exits while its
 * threads are still connecting, and those threads report further failures.
 */
function resultOf({ status, stdout, stderr }: Output, value: (stdout: string) => unknown): Result {
  return status === 0 ? { value: value(stdout) } : { error: stderr.trim() };
}
