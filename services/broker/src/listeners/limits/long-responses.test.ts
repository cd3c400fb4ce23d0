import { apis, encodeResponse, encodeResponseInSteps } from '@naru/kafka-protocol';
import { brokerMethods, encodeInSteps } from '@naru/rpc';
import { describe, expect, test } from 'vitest';

function run<Result>(work: Iterator<void, Result>): { steps: number; result: Result } {
  for (let steps = 1; ; steps++) {
    const step = work.next();
    if (step.done) return { steps, result: step.value };
  }
}

const names = (length: number): string[] => Array.from({ length }, (_, i) => `topic-${i}`.padEnd(60));
const error = { errorCode: 7, errorMessage: 'late' };
const who = { principal: 'User:a', host: '*' };

describe.each([[[4_500]], [[1, 4_000, 0, 1_001, 2]]])('results with %j entries are encoded in steps', (lengths) => {
  test("in Kafka's protocol", () => {
    const acl = { ...error, ...who, resourceType: 2, patternType: 3, operation: 3, permissionType: 3 };
    const filterResults = lengths.map((length) => ({
      ...error,
      matchingAcls: names(length).map((resourceName) => ({ resourceName, ...acl })),
    }));
    const { steps, result } = run(encodeResponseInSteps(apis.deleteAcls, 3, 1, { filterResults }));
    expect(steps).toBeGreaterThan(4);
    expect(Buffer.concat(result).equals(Buffer.concat(encodeResponse(apis.deleteAcls, 3, 1, { filterResults })))).toBe(
      true,
    );
  });

  test('in gRPC', () => {
    const acl = { ...who, resourceType: 'topic', patternType: 'literal', operation: 'read', permission: 'allow' };
    const results = lengths.map((length) => ({
      ...error,
      acls: names(length).map((resourceName) => ({ resourceName, ...acl })),
    }));
    const codec = brokerMethods.deleteAcls.response;
    const { steps, result } = run(encodeInSteps(codec, { results }));
    expect(steps).toBeGreaterThan(4);
    expect(codec.decode(Buffer.concat(result.chunks))).toEqual({ results });
  });
});
