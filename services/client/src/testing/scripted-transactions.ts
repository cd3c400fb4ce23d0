import { errorCodes } from '@naru/kafka-protocol';
import {
  type broker,
  groupMethods,
  type groups,
  type ServiceBinding,
  transactionMethods,
  type transactions,
  unary,
} from '@naru/rpc';

type TransactionApi = 'findCoordinator' | 'init' | 'end' | 'offsets';

/** How a scripted coordinator handles a call. See `GroupScript`. */
export type TransactionScript =
  | { readonly kind: 'serve' }
  | { readonly kind: 'refuse'; readonly code: number }
  | { readonly kind: 'serve-silently' }
  | { readonly kind: 'silence' };

type EndRequest = transactions.EndTransactionRequest;
type OffsetsRequest = transactions.CommitTransactionOffsetsRequest;

/**
 * One transactional id on the brokers of a scripted cluster, all of which share its state. Each transaction has its own
 * epoch, and a repeated EndTxn receives the same response.
 */
export class ScriptedTransactions {
  readonly calls: TransactionApi[] = [];
  /** The requests to end a transaction, as `commit 0` with the epoch. */
  readonly ends: string[] = [];
  readonly inits: (broker.Producer | undefined)[] = [];
  /** The epochs of committed transactions. */
  readonly committed: number[] = [];
  onCall: (api: TransactionApi) => TransactionScript = () => ({ kind: 'serve' });
  /** The error of each offset. */
  onOffset: () => number = () => 0;
  #epoch = -1;

  /** Another producer takes over the transactional id. */
  takeOver(): void {
    this.#epoch++;
  }

  services(): ServiceBinding[] {
    return [
      unary(groupMethods.findCoordinator, () => this.#serve('findCoordinator', () => found)),
      unary(transactionMethods.endTransaction, (request) => this.#serve('end', () => this.#end(request), request)),
      unary(transactionMethods.commitTransactionOffsets, (request) =>
        this.#serve('offsets', () => this.#commitOffsets(request)),
      ),
    ];
  }

  init(request: broker.InitProducerIdRequest): Promise<broker.InitProducerIdResponse> {
    return this.#serve('init', () => {
      this.inits.push(request.current);
      const response = { errorMessage: '', producerId: 7, producerEpoch: -1 };
      const { current } = request;
      if (current !== undefined && current.epoch < this.#epoch - 1) {
        return { ...response, errorCode: errorCodes.PRODUCER_FENCED };
      }
      // The producer's last transaction has ended already.
      if (current === undefined || current.epoch === this.#epoch) this.#epoch++;
      return { ...response, errorCode: 0, producerEpoch: this.#epoch };
    });
  }

  async #serve<Response>(api: TransactionApi, handle: () => Response, end?: EndRequest): Promise<Response> {
    this.calls.push(api);
    if (end !== undefined) this.ends.push(`${end.committed ? 'commit' : 'abort'} ${end.producer?.epoch}`);
    const script = this.onCall(api);
    if (script.kind === 'silence') return new Promise(() => {});
    if (script.kind === 'refuse') return { ...emptyResponse, errorCode: script.code } as Response;
    const response = handle();
    return script.kind === 'serve' ? response : new Promise(() => {});
  }

  #end({ producer, committed }: EndRequest): transactions.EndTransactionResponse {
    const epoch = producer?.epoch ?? -1;
    const next = { id: 7, epoch: epoch + 1 };
    const wasCommitted = this.committed.includes(epoch);
    if (epoch === this.#epoch - 1 && wasCommitted === committed) return { errorCode: 0, errorMessage: '', next };
    if (epoch !== this.#epoch) {
      return { errorCode: errorCodes.PRODUCER_FENCED, errorMessage: '', next: undefined };
    }
    this.#epoch++;
    if (committed) this.committed.push(epoch);
    return { errorCode: 0, errorMessage: '', next };
  }

  #commitOffsets({ commit }: OffsetsRequest): groups.OffsetCommitResponse {
    const offsets = (commit?.offsets ?? []).map(({ topic, partition }) => {
      return { topic, partition, errorCode: this.onOffset() };
    });
    return { errorCode: 0, errorMessage: '', offsets };
  }
}

const coordinator = { nodeId: 1, host: 'b1', port: 9092, errorCode: 0, errorMessage: '' };
const found = { coordinators: [{ key: '', ...coordinator }] };
const emptyResponse = { errorMessage: '', next: undefined, offsets: [], producerId: -1, producerEpoch: -1 };
