// Handlers serve both protocols, and return the most precise code. A client of Kafka's protocol must receive only the
// codes that Kafka sends for its API and version, so every response passes through here (row 115).
import { type Api, errorCodes, errorCodesOf, type Fields, type KafkaErrorName, kafkaError } from '@naru/kafka-protocol';

type Substitutes = Partial<Record<KafkaErrorName, readonly KafkaErrorName[]>>;

/** Codes to which a client reacts in the same way. The first that Kafka sends in the response is used. */
const substitutes: Substitutes = {
  CONCURRENT_TRANSACTIONS: ['NOT_ENOUGH_REPLICAS', 'COORDINATOR_NOT_AVAILABLE'],
  COORDINATOR_LOAD_IN_PROGRESS: ['NOT_LEADER_OR_FOLLOWER', 'COORDINATOR_NOT_AVAILABLE'],
  COORDINATOR_NOT_AVAILABLE: ['NOT_COORDINATOR'],
  INVALID_GROUP_ID: ['INVALID_REQUEST'],
  KAFKA_STORAGE_ERROR: ['NOT_LEADER_OR_FOLLOWER'],
  LISTENER_NOT_FOUND: ['LEADER_NOT_AVAILABLE'],
  LEADER_NOT_AVAILABLE: ['NOT_LEADER_OR_FOLLOWER'],
  MESSAGE_TOO_LARGE: ['UNKNOWN_SERVER_ERROR'],
  OFFSET_NOT_AVAILABLE: ['LEADER_NOT_AVAILABLE', 'NOT_LEADER_OR_FOLLOWER'],
  PRODUCER_FENCED: ['INVALID_PRODUCER_EPOCH'],
  REPLICA_NOT_AVAILABLE: ['NOT_LEADER_OR_FOLLOWER'],
  STALE_MEMBER_EPOCH: ['ILLEGAL_GENERATION'],
  // A timeout would be retried, but would leave open whether the change was made.
  THROTTLING_QUOTA_EXCEEDED: ['POLICY_VIOLATION'],
  TOPIC_DELETION_DISABLED: ['INVALID_REQUEST'],
  TRANSACTION_ABORTABLE: ['INVALID_TXN_STATE'],
  UNKNOWN_TOPIC_ID: ['UNKNOWN_TOPIC_OR_PARTITION'],
};

const substitutesByApi: Readonly<Record<string, Substitutes>> = {
  // The member keeps its partitions. After the load, its next heartbeat is checked.
  Heartbeat: { COORDINATOR_LOAD_IN_PROGRESS: ['NONE'] },
  SyncGroup: { COORDINATOR_LOAD_IN_PROGRESS: ['REBALANCE_IN_PROGRESS'] },
};

/** The codes that Naru sends although Kafka does not. `docs/reference/kafka-differences.md` lists them. */
export const errorDifferences: readonly {
  readonly api: string;
  readonly error: KafkaErrorName;
  readonly when: string;
  readonly handledBy: string;
}[] = [
  {
    api: 'Produce',
    error: 'DUPLICATE_SEQUENCE_NUMBER',
    when: 'An idempotent producer repeats a batch whose offset is no longer known. The batch is in the log, whereas Kafka reports OUT_OF_ORDER_SEQUENCE_NUMBER',
    handledBy: "Java 2.5.0, aiokafka, sarama and Naru's SDK, which count the write as successful",
  },
  {
    api: 'DescribeTopicPartitions',
    error: 'LEADER_NOT_AVAILABLE',
    when: 'A partition has no leader. The response has all its fields, which Kafka sends without an error',
    handledBy: "Java's admin client, which does not read the code of a partition",
  },
];

/** The code of the process warning about a response that no rule covers. Tests fail on it. */
export const unexpectedErrorWarning = 'NARU_UNEXPECTED_ERROR_CODE';

/** The fields of a structure that are error codes, or that contain some. */
type Places = readonly { readonly name: string; readonly inner: Places | undefined }[];

function placesIn(fields: Fields): Places {
  return Object.entries(fields).flatMap(([name, { type }]): Places => {
    if (/errorCode$/i.test(name)) return [{ name, inner: undefined }];
    const item = type.kind === 'array' ? type.of.type : type;
    const inner = item.kind === 'struct' ? placesIn(item.fields) : [];
    return inner.length > 0 ? [{ name, inner }] : [];
  });
}

class ResponseErrors {
  readonly #api: string;
  readonly #version: number;
  readonly #places: Places;
  readonly #expected: Set<number>;

  constructor({ name, response }: Api, version: number) {
    this.#api = name;
    this.#version = version;
    this.#places = placesIn(response.fields);
    this.#expected = errorCodesOf(name, version);
    for (const { api, error } of errorDifferences) if (api === name) this.#expected.add(errorCodes[error]);
  }

  /** Copies the parts that change, because responses can share parts. */
  conform(part: unknown, places = this.#places): unknown {
    if (Array.isArray(part)) {
      let items = part;
      for (let i = 0; i < part.length; i++) {
        const item = this.conform(part[i], places);
        if (item === part[i]) continue;
        if (items === part) items = [...part];
        items[i] = item;
      }
      return items;
    }
    let fields = part as Readonly<Record<string, unknown>>;
    for (const { name, inner } of places) {
      const value = fields[name];
      if (!value) continue;
      const next = inner === undefined ? this.#codeFor(value as number) : this.conform(value, inner);
      if (next !== value) fields = { ...fields, [name]: next };
    }
    return fields;
  }

  #codeFor(code: number): number {
    if (this.#expected.has(code)) return code;
    const { name } = kafkaError(code);
    const candidates = substitutesByApi[this.#api]?.[name] ?? substitutes[name];
    const substitute = candidates?.find((one) => this.#expected.has(errorCodes[one]));
    if (substitute !== undefined) return errorCodes[substitute];
    // A guess could make a client repeat a write, or give up, so the code stays. It is reported once.
    this.#expected.add(code);
    const text = `${this.#api} version ${this.#version} has returned ${name}, which Kafka's clients do not expect`;
    process.emitWarning(text, { code: unexpectedErrorWarning });
    return code;
  }
}

const byApi = new Map<Api, ResponseErrors[]>();

export function withExpectedErrors<Response>(api: Api, version: number, response: Response): Response {
  let byVersion = byApi.get(api);
  if (byVersion === undefined) {
    byVersion = [];
    byApi.set(api, byVersion);
  }
  byVersion[version] ??= new ResponseErrors(api, version);
  return byVersion[version].conform(response) as Response;
}
