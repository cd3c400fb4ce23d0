import { connect } from 'node:net';
import type { Api } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { clientApis } from '../../../services/broker/src/requests/client-apis.ts';
import type { KafkaDependencies } from '../../../services/broker/src/requests/kafka/kafka-dependencies.ts';
import { kafkaRegistry } from '../../../services/broker/src/requests/kafka/registry.ts';
import { commit, initProducer } from '../../harness/aged/requests.ts';
import { host, inParallel, Line, retry } from '../../harness/aged/wire.ts';
import { grpcSamples } from '../../simulation/access/grpc-samples.ts';
import { kafkaSamples } from '../../simulation/access/kafka-samples.ts';
import { names, type Sample } from '../../simulation/access/samples.ts';
import { nameOf, Stage } from './stage.ts';
import { keepingNothing, namesIn } from './table.ts';

const [requestsCount, nameLength] = [200, 1_000];
const knownNames: readonly unknown[] = [...Object.values(names), 'absent', 'unknown'];
let serial = 0;

/** Every other request names resources that no earlier request has named. */
function vary(value: unknown, i: number): unknown {
  if (i % 2 === 0 || ArrayBuffer.isView(value)) return value;
  if (knownNames.includes(value)) return nameOf(serial++, nameLength);
  if (Array.isArray(value)) return value.map((item) => vary(item, i));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, vary(field, i)]));
}

/** Compiled code and bounded tables stop growing after some rounds, and state does not. */
async function keeps(stage: Stage, samples: readonly Sample[], send: (sample: Sample) => Promise<unknown>) {
  for (let round = 0, before = await stage.heapBytes(); round < 12; round++) {
    await inParallel(requestsCount, 8, (i) => {
      const sample = samples[(i >> 1) % samples.length] as Sample;
      return send({ ...sample, request: vary(sample.request, i) as object });
    });
    const after = await stage.heapBytes();
    if (after - before < (requestsCount * nameLength) / 4) return false;
    before = after;
  }
  return true;
}

test('the APIs that keep nothing leave the heap as it was', { timeout: 900_000 }, async () => {
  await using stage = await Stage.prepare(128);
  await stage.cluster.start();
  await stage.createTopics([names.topic], 2);
  await retry(() => commit(stage.wire, names.offsets, { topics: [names.topic], partitions: [0] }));
  await retry(() => initProducer(stage.wire, names.transaction));
  // This API shows that the measurement finds state.
  const control = 'InitProducerId';
  const measured = new Set([control, ...namesIn(Object.values(keepingNothing))]);
  const ofKafka = kafkaSamples(stage.topicId, new Uint8Array());
  const samplesOf = (all: readonly Sample[] = [], name: string) => all.slice(name === control ? 1 : 0);
  const [found, lines] = [[] as string[], [] as Line[]];
  for (const { api, versions } of kafkaRegistry({} as KafkaDependencies).values()) {
    const send = async ({ request, version = versions.max }: Sample): Promise<void> => {
      const line = lines.pop() ?? new Line(connect(stage.port, host));
      await line.send(api as Api, version, request as never, nameOf(serial++, nameLength));
      lines.push(line);
    };
    if (measured.has(api.name) && (await keeps(stage, samplesOf(ofKafka[api.name], api.name), send)))
      found.push(api.name);
  }
  const channel = await stage.connect();
  for (const { name, method } of clientApis.filter(({ name }) => measured.has(name) && name !== control)) {
    const defaults = method.request.decode(new Uint8Array()) as object;
    const send = ({ request }: Sample) => channel.call(method, { ...defaults, ...request });
    if (await keeps(stage, samplesOf(grpcSamples[name], name), send)) found.push(method.path);
  }
  expect(found).toEqual([control]);
});
