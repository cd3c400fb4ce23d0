import { aclFromKafka, aclNameProblem, aclToKafka, apis, errorCodes, filterToKafka } from '@naru/kafka-protocol';
import { type broker, brokerMethods, RpcError } from '@naru/rpc';
import { type Translation, translate, withMessage } from './translation.ts';

/** Version 0 would treat a prefixed pattern as a literal name. */
const versions = { min: 1, feature: 'ACLs with pattern types' };

const describeAcls = translate(brokerMethods.describeAcls, async ({ filter = {} }, { connection }) => {
  const problem = aclNameProblem(filter);
  if (problem !== undefined) return invalid(problem);
  const response = await connection.call(apis.describeAcls, filterToKafka(filter), versions);
  const acls = response.resources.flatMap((resource) => resource.acls.map((one) => ({ ...resource, ...one })));
  return { ...withMessage(response), acls: acls.map(aclFromKafka) };
});

const createAcls = translate(brokerMethods.createAcls, ({ acls }, { connection }) =>
  sendValid(acls, creationProblem, async (valid) => {
    const creations = valid.map(aclToKafka).map((acl) => ({ ...acl, resourcePatternType: acl.patternType }));
    const { results } = await connection.call(apis.createAcls, { creations }, versions);
    return results.map((result) => ({ ...withMessage(result), acls: [] }));
  }),
);

const deleteAcls = translate(brokerMethods.deleteAcls, ({ filters }, { connection }) =>
  sendValid(filters, aclNameProblem, async (valid) => {
    const { filterResults } = await connection.call(apis.deleteAcls, { filters: valid.map(filterToKafka) }, versions);
    return filterResults.map((result) => ({
      // Each matching ACL has an error code of its own.
      ...withMessage([result, ...result.matchingAcls].find(({ errorCode }) => errorCode !== errorCodes.NONE) ?? result),
      acls: result.matchingAcls.filter(({ errorCode }) => errorCode === errorCodes.NONE).map(aclFromKafka),
    }));
  }),
);

function creationProblem(acl: broker.Acl): string | undefined {
  return acl.patternType === 'match' ? "The pattern type 'match' is valid only in filters." : aclNameProblem(acl);
}

/** Returns one result for each item. An item that Kafka could not parse fails without being sent. */
async function sendValid<Item>(
  items: readonly Item[],
  problemOf: (item: Item) => string | undefined,
  send: (valid: Item[]) => Promise<broker.DeletedAcls[]>,
): Promise<{ results: broker.DeletedAcls[] }> {
  const problems = items.map(problemOf);
  const valid = items.filter((_, i) => problems[i] === undefined);
  const results = valid.length === 0 ? [] : await send(valid);
  if (results.length !== valid.length) throw new RpcError('internal', 'the response of the broker omits an ACL');
  return { results: problems.flatMap((problem) => (problem === undefined ? results.splice(0, 1) : invalid(problem))) };
}

function invalid(errorMessage: string): broker.DeletedAcls {
  return { errorCode: errorCodes.INVALID_REQUEST, errorMessage, acls: [] };
}

export const aclCalls: readonly Translation[] = [describeAcls, createAcls, deleteAcls];
