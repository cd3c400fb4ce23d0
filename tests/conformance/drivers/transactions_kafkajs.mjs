// Copies a topic with KafkaJS: every few records are written in a transaction, together with the consumer's offsets.
// Every tenth transaction is aborted on purpose, with records that say so. Arguments: servers, group, input topic,
// output topic, transactional id. Runs until its standard input is closed.
//
// KafkaJS cannot end a transaction after an error, and cannot ask for offsets without open transactions. So after an
// error, and after each rebalance, a new producer starts first, which ends the transaction before, and then a consumer.
import { createRequire } from 'node:module';
import { join } from 'node:path';

const require = createRequire(join(process.env.CONFORMANCE_MODULES, 'package.json'));
const { Kafka, logLevel } = require('kafkajs');

const [servers, groupId, input, output, transactionalId] = process.argv.slice(2);
const recordsEach = 20;
const abortEvery = 10;
/** Otherwise a producer keeps retrying a leader that does not respond. */
const metadataMaxAge = 2_000;
let transactions = 0;
const brokers = servers.split(',');

/** KafkaJS bootstraps from the first broker only. If that broker does not respond, the next client tries another. */
function newClient() {
  brokers.push(brokers.shift());
  return new Kafka({
    brokers: [...brokers],
    clientId: transactionalId,
    logLevel: logLevel.NOTHING,
    connectionTimeout: 1_000,
    requestTimeout: 2_000,
    retry: { initialRetryTime: 200, maxRetryTime: 500, retries: 5 },
  });
}

class Copy {
  #kafka = newClient();
  #producer = this.#kafka.producer({
    transactionalId,
    maxInFlightRequests: 1,
    idempotent: true,
    transactionTimeout: 8_000,
    metadataMaxAge,
  });
  #consumer = this.#kafka.consumer({
    groupId,
    sessionTimeout: 3_000,
    // A JoinGroup waits for this long, regardless of requestTimeout.
    rebalanceTimeout: 5_000,
    heartbeatInterval: 500,
    maxWaitTimeInMs: 200,
    metadataMaxAge,
  });
  #isOver = false;
  #stop;
  /** Resolves with the reason why a new client must start. */
  stopped = new Promise((resolve) => {
    this.#stop = (reason) => {
      this.#isOver = true;
      resolve(reason);
    };
  });

  async start() {
    const { GROUP_JOIN, CRASH } = this.#consumer.events;
    let joins = 0;
    this.#consumer.on(GROUP_JOIN, () => joins++ > 0 && this.#stop('a rebalance'));
    this.#consumer.on(CRASH, ({ payload }) => this.#stop(payload.error));
    await this.#producer.connect();
    await this.#consumer.connect();
    await this.#consumer.subscribe({ topics: [input], fromBeginning: true });
    const eachBatch = (batch) => this.#copyBatch(batch);
    await this.#consumer.run({ autoCommit: false, eachBatchAutoResolve: false, eachBatch });
  }

  async end() {
    this.#isOver = true;
    await this.#consumer.disconnect();
    await this.#producer.disconnect();
  }

  async #copyBatch({ batch: { topic, partition, messages }, resolveOffset, heartbeat, isRunning, isStale }) {
    for (let i = 0; i < messages.length && isRunning() && !isStale() && !this.#isOver; ) {
      const records = messages.slice(i, i + recordsEach);
      const isAborted = ++transactions % abortEvery === 0;
      try {
        await this.#transact(topic, partition, records, isAborted);
      } catch (error) {
        this.#stop(error);
        return;
      }
      if (!isAborted) {
        resolveOffset(records.at(-1).offset);
        i += records.length;
      }
      // KafkaJS would keep retrying a coordinator that does not respond.
      await heartbeat().catch((error) => this.#stop(error));
    }
  }

  async #transact(topic, partition, records, isAborted) {
    const transaction = await this.#producer.transaction();
    const messages = records.map(({ key, value }) => ({ key, value: isAborted ? `${value} aborted` : value }));
    await transaction.send({ topic: output, messages });
    const offset = String(BigInt(records.at(-1).offset) + 1n);
    const topics = [{ topic, partitions: [{ partition, offset }] }];
    await transaction.sendOffsets({ consumerGroupId: groupId, topics });
    if (isAborted) await transaction.abort();
    else await transaction.commit();
  }
}

async function endOfInput() {
  for await (const _ of process.stdin);
}

const ended = endOfInput();
for (let isEnding = false; !isEnding; ) {
  const copy = new Copy();
  try {
    await copy.start();
    const reason = await Promise.race([ended, copy.stopped]);
    isEnding = reason === undefined;
    if (!isEnding) console.log(`starts again after ${reason}`);
  } catch (error) {
    console.log(`could not start: ${error}`);
  }
  await copy.end().catch((error) => console.log(`could not end: ${error}`));
}
process.exit(0);
