/** The benchmarks of Streams measure the applications, so the broker does not wait for its disk. */
export const brokerSettings = { 'flush.before.ack': 'false', 'group.initial.rebalance.delay.ms': '0' };
