import { brokerMethods, type RpcChannel, verifyPeer } from '@naru/rpc';
import { checkClusterId, type ExpectedBroker } from '../authentication/expected-broker.ts';
import { KafkaChannel } from '../kafka/channel.ts';

/**
 * Fails with `WrongPeerError` if the channel leads to another node, and closes the channel after any failure. The check
 * precedes `authenticate` if possible, because another cluster's rejection of the credentials would not be retried.
 * See row 116.
 */
export async function verifyBroker(
  channel: RpcChannel,
  expected: ExpectedBroker | undefined,
  timeoutMs: number,
  authenticate?: () => Promise<void>,
): Promise<void> {
  if (expected === undefined) return authenticate?.();
  if (channel instanceof KafkaChannel) return channel.expect(expected, timeoutMs);
  try {
    const isVerified = !expected.isProxied && (await verifyPeer(channel, expected, timeoutMs));
    await authenticate?.();
    if (isVerified || expected.clusterId === undefined) return;
    const request = { topics: [], allTopics: false, acceptsOutdated: true };
    const { clusterId } = await channel.call(brokerMethods.metadata, request, { timeoutMs });
    checkClusterId(channel.remote, expected, clusterId);
  } catch (error) {
    void channel.close();
    throw error;
  }
}
