import type { Logger } from '@naru/observability';
import type { Message, NodeId } from '@naru/raft';
import { quorum, quorumMethods, RpcError, type RpcStream, type ServiceBinding, stream } from '@naru/rpc';
import type { PeerCertificate } from '@naru/runtime';
import type { GenerationFence } from './generation-fence.ts';
import { fromWire } from './message-codec.ts';
import { type ReceivedSnapshot, SnapshotReceiver } from './snapshot-transfer.ts';

/** Returns the reason why the certificate does not belong to the given coordinator, or undefined if it does. */
export type RefusePeer = (peer: PeerCertificate | undefined, node: NodeId) => string | undefined;

export interface PeerServerOptions {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly logger: Logger;
  readonly refusePeer: RefusePeer;
  readonly fence?: GenerationFence | undefined;
  /** Called for the first message of a stream. `address` is where the sender listens. */
  onPeer(node: NodeId, address: string, hasFreePort: boolean): void;
  onMessage(message: Message, pace: quorum.Pace | undefined): void;
  /** Whether another process is the member that `message` claims to be from. The sender is then told so. */
  isFromDuplicate(message: Message): boolean;
  onSnapshot(snapshot: ReceivedSnapshot): void;
  /** A message was rejected because of the release of its sender. */
  onUnsupported(node: NodeId, reason: string): void;
  /** The stream from a peer has ended. */
  onLost(node: NodeId): void;
}

type IncomingStream = RpcStream<quorum.RaftEnvelopeAck, quorum.RaftEnvelope>;

const upgradeStep =
  'runs a release before 0.9.0; upgrade all nodes to 0.9.1 first, or stop the whole cluster for the upgrade';

/**
 * Receives messages from the other coordinators. Checks that each message is from this cluster and for this node before
 * it is passed to Raft. Membership is not checked, because this node's configuration may be outdated and the leader or
 * a candidate may be a newer member (thesis §4.1).
 */
export function peerService(options: PeerServerOptions): ServiceBinding {
  return stream(quorumMethods.messages, (incoming, { peer: certificate }) => {
    const receiver = new SnapshotReceiver();
    let peer = 0;
    incoming.handle({
      onMessage: (envelope) => {
        const from = envelope.message?.from ?? 0;
        const refusal = from === peer ? undefined : options.refusePeer(certificate, from);
        if (refusal !== undefined) {
          options.logger.warn({ from, reason: refusal }, 'rejected a peer');
          incoming.fail(new RpcError('permission-denied', refusal));
          return;
        }
        if (peer === 0 && envelopeProblem(options, envelope) === undefined) {
          peer = from;
          options.onPeer(peer, envelope.fromAddress, envelope.hasFreePort ?? false);
        }
        receive(options, incoming, receiver, envelope);
      },
      onEnd: () => incoming.end(),
      onClose: () => {
        if (peer !== 0) options.onLost(peer);
      },
    });
  });
}

function receive(
  options: PeerServerOptions,
  incoming: IncomingStream,
  receiver: SnapshotReceiver,
  envelope: quorum.RaftEnvelope,
): void {
  const problem = envelopeProblem(options, envelope) ?? deliver(options, incoming, receiver, envelope);
  if (problem === undefined) return;
  options.logger.warn({ from: envelope.message?.from, reason: problem.message }, 'rejected a message from a peer');
  incoming.fail(problem);
}

function deliver(
  options: PeerServerOptions,
  incoming: IncomingStream,
  receiver: SnapshotReceiver,
  envelope: quorum.RaftEnvelope,
): RpcError | undefined {
  const verdict = options.fence?.judge(envelope);
  if (verdict === 'ignore') return undefined;
  if (verdict === 'foreign') {
    const origin = envelope.generation ? 'was restored from' : 'has the state of';
    return new RpcError('permission-denied', `the peer ${origin} another cluster, ${envelope.treeId || 'a new one'}`);
  }
  const wire = envelope.message as quorum.RaftMessage;
  if (wire.kind === quorum.RaftMessage_Kind.KIND_SNAPSHOT) {
    const received = receiver.add(wire);
    if (received === 'malformed') return new RpcError('invalid-argument', 'malformed snapshot part');
    if (received !== undefined) options.onSnapshot(received);
    return undefined;
  }
  const message = fromWire(wire);
  if (message === undefined) return new RpcError('invalid-argument', 'malformed Raft message');
  if (lacksView(message)) {
    options.onUnsupported(message.from, `it ${upgradeStep}`);
    return new RpcError('permission-denied', `coordinator ${message.from} ${upgradeStep}`);
  }
  // Ordinary responses would reach the other process.
  if (options.isFromDuplicate(message)) incoming.send({ isDuplicate: true });
  options.onMessage(message, envelope.pace);
  return undefined;
}

/** Recovery needs the view of every voter. Only the pings between followers (slow-voters.ts) do not come from Raft. */
function lacksView({ kind, sender }: Message): boolean {
  return sender === undefined ? kind !== 'heartbeat-response' : sender.view === undefined;
}

function envelopeProblem(options: PeerServerOptions, envelope: quorum.RaftEnvelope): RpcError | undefined {
  const { nodeId, clusterId } = options;
  if (envelope.clusterId !== clusterId) {
    return new RpcError('permission-denied', `this is cluster ${clusterId}, not ${envelope.clusterId}`);
  }
  const { message } = envelope;
  if (message === undefined) return new RpcError('invalid-argument', 'an envelope without a message');
  if (message.to !== nodeId)
    return new RpcError('permission-denied', `this is coordinator ${nodeId}, not ${message.to}`);
  if (message.from === nodeId) return new RpcError('permission-denied', `two coordinators have the id ${nodeId}`);
  return undefined;
}
