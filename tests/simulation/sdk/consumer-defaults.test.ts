import { describe, test } from 'vitest';
import { acknowledgedInListener, consumerDefaultScenarios } from '../../conformance/on-kafka/consumer-defaults.ts';
import { sdkProtocols, withSdk } from './sdk-stage.ts';

describe.each(sdkProtocols)('protocol %s', (protocol) => {
  test.each(Object.entries(consumerDefaultScenarios))('%s', (_, scenario) =>
    withSdk(protocol, (stage) => scenario(stage, 'orders')),
  );

  test.each(['classic', 'consumer'] as const)("a listener's acknowledgements are committed in a %s group", (kind) =>
    withSdk(protocol, (stage) => acknowledgedInListener(kind)(stage, 'orders')),
  );
});
