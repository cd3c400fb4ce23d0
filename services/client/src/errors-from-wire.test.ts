import { errorCodes, type KafkaErrorName, kafkaError, kafkaErrors } from '@naru/kafka-protocol';
import { RpcError } from '@naru/rpc';
import { describe, expect, test } from 'vitest';
import * as errors from './errors.ts';
import { errorClassOf, errorFromCall, errorFromCode, errorFromRpc } from './errors-from-wire.ts';

const failures = kafkaErrors.filter((info) => info.code !== 0);

describe('error codes', () => {
  test.each(failures)('$name ($code): code, retriable and outcome match the table', (info) => {
    const error = errorFromCode(info.code, '', { topic: 't', partition: 3, broker: 1 });
    expect(error).toMatchObject({ code: info.code, topic: 't', partition: 3, broker: 1 });
    expect(error.retriable).toBe(info.retriable);
    if (info.outcome === 'indefinite') expect(error.outcome, 'row 55').toBe('indefinite');
    expect(error.message).toContain(info.message);
  });

  test('errors that applications distinguish have classes of their own', () => {
    const classOf = (name: KafkaErrorName) => errorClassOf(kafkaError(errorCodes[name]));
    expect(classOf('TOPIC_ALREADY_EXISTS')).toBe(errors.TopicExistsError);
    expect(classOf('FENCED_MEMBER_EPOCH')).toBe(errors.FencedMemberEpochError);
    expect(classOf('SECURITY_DISABLED')).toBe(errors.ApiError);
  });

  test('retriable errors are instances of RetriableError, and no others are', () => {
    for (const info of failures) {
      const error = errorFromCode(info.code, '');
      expect(error instanceof errors.RetriableError, info.name).toBe(info.retriable);
    }
  });

  test('an unknown code is an indefinite error that is not retried', () => {
    expect(errorFromCode(9_999, 'new')).toMatchObject({ code: 9_999, retriable: false, outcome: 'indefinite' });
  });
});

test('every error has the name of its class', () => {
  for (const [name, value] of Object.entries(errors)) {
    if (name === 'SendManyError') continue;
    const error = new (value as new (message: string, options: object) => Error)('m', { offset: 1n });
    expect(error.name).toBe(name);
  }
});

describe('failed calls', () => {
  test.each([
    ['unavailable', 'DisconnectError', 'indefinite'],
    ['cancelled', 'DisconnectError', 'indefinite'],
    ['deadline-exceeded', 'TimeoutError', 'indefinite'],
    ['resource-exhausted', 'BrokerBusyError', 'definite'],
    ['unimplemented', 'UnsupportedVersionError', 'definite'],
    ['internal', 'ApiError', 'indefinite'],
  ] as const)('%s is a %s', (code, name, outcome) => {
    expect(errorFromRpc(new RpcError(code, 'm'))).toMatchObject({ name, outcome });
  });

  test('a message that is too large is distinguished from a busy broker, although both have the same status', () => {
    const error = errorFromRpc(new RpcError('resource-exhausted', 'a message of 9 bytes; the limit is 8'));
    expect(error).toMatchObject({ name: 'RecordTooLargeError', retriable: false });
    expect(errorFromRpc(new RpcError('resource-exhausted', 'too many requests')).retriable).toBe(true);
  });

  test('a broker of an earlier release: the message names the cause and the fix', () => {
    const cause = new RpcError('unimplemented', 'no such method: /naru.broker.v1.Broker/AlterClientQuotas');
    expect(errorFromRpc(cause, { broker: 2 }).message).toBe(
      'the broker does not know AlterClientQuotas: it runs an earlier release; upgrade it first (broker 2)',
    );
  });

  test('a request that cannot be serialized is not retried', () => {
    const error = errorFromCall(new TypeError("Cannot read properties of undefined (reading 'length')"));
    expect(error).toMatchObject({ name: 'SerializationError', retriable: false, outcome: 'definite' });
  });
});
