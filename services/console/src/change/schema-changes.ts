import { HttpError } from '@naru/http';
import type { Schema } from '@naru/schema-registry';
import { topicOfSubject } from '@naru/schema-registry/subject-topic';
import type { User } from '../api-route.ts';
import { requireVisible } from '../applications/subjects.ts';
import { Fields } from '../fields.ts';
import type { Registry } from '../formats/registry.ts';
import { counted, type Plan, type Planner } from './plan.ts';

const schemaLengthMax = 1_000_000;

export function registerSchema(registry: Registry): Planner {
  return async (input, { user }) => {
    const subject = input.only('subject', 'type', 'schema', 'references').text('subject');
    const topic = topicOfSubject(subject);
    user.require('write', 'topic', topic);
    const schema = schemaIn(input, user);
    return registry.use(async ({ uncached }): Promise<Plan> => {
      const client = uncached();
      const [{ isCompatible, messages }, level, versions = [], same] = await Promise.all([
        client.testCompatibility(subject, schema),
        client.compatibility(subject),
        client.versions(subject, { deleted: true }).catch(ifMissing),
        client.lookup(subject, schema).catch(ifMissing),
      ]);
      const version = (versions.at(-1) ?? 0) + 1;
      const isUnchecked = level === 'NONE' && version > 1;
      const plan: Plan = {
        summary: `Register version ${version} of ${subject}.`,
        columns: ['Version', 'Compatibility level', 'Result'],
        rows: [[version, level, version === 1 ? 'first version' : isUnchecked ? 'not checked' : 'compatible']],
        warnings: isUnchecked ? ['At the level NONE, consumers may be unable to read old or new records.'] : [],
        note: { text: `registered version ${version} of ${subject}`, topic },
        apply: () =>
          registry.use(async () => `The schema was registered with the id ${await client.register(subject, schema)}.`),
      };
      if (same !== undefined)
        return {
          ...plan,
          summary: `This schema is already version ${same.version} of ${subject}.`,
          rows: [],
          warnings: [],
        };
      if (isCompatible) return plan;
      return {
        ...plan,
        summary: `The schema is not compatible with ${subject} at the level ${level}.`,
        rows: [],
        warnings: messages,
      };
    });
  };
}

function schemaIn(input: Fields, user: User): Schema {
  const references = (input.has('references') ? input.list('references') : []).map((item) => {
    const fields = new Fields(item, 'a reference').only('name', 'subject', 'version');
    // The console's own credentials could read any schema.
    requireVisible(user, fields.text('subject'));
    return { name: fields.text('name'), subject: fields.text('subject'), version: fields.count('version') };
  });
  return {
    schemaType: input.oneOf('type', ['AVRO', 'PROTOBUF', 'JSON'] as const),
    schema: input.text('schema', schemaLengthMax),
    references,
  };
}

function ifMissing(error: unknown): undefined {
  if (Object(error).status !== 404) throw error;
}

export function deleteSchema(registry: Registry): Planner {
  return async (input, { user }) => {
    const subject = input.only('subject', 'version', 'permanent').text('subject');
    const topic = topicOfSubject(subject);
    user.require('delete', 'topic', topic);
    const [version, permanent] = [input.optionalCount('version'), input.value('permanent') ?? false];
    if (typeof permanent !== 'boolean') throw new HttpError(400, 'permanent must be true or false');
    const what = version === undefined ? subject : `version ${version} of ${subject}`;
    return registry.use(async ({ uncached, client: cached }): Promise<Plan> => {
      const client = uncached();
      const numbers = (await client.versions(subject, { deleted: permanent })).filter(
        (one) => one === (version ?? one),
      );
      if (numbers.length === 0) throw new HttpError(404, `there is no ${what}`);
      const live = (await client.versions(subject).catch(ifMissing)) ?? [];
      const rows: [number, number][] = [];
      const referrers = new Set<number>();
      for (const one of numbers) {
        rows.push([one, (await client.version(subject, one)).id]);
        for (const id of await client.referencedBy(subject, one, { deleted: permanent })) referrers.add(id);
      }
      for (const [, id] of rows) referrers.delete(id);
      if (referrers.size > 0)
        throw new HttpError(
          400,
          `${what} is referenced by ${counted(referrers.size, 'other schema')}, which must be deleted first`,
        );
      const target = version === undefined ? {} : { version };
      return {
        summary: `Delete ${what}${permanent ? ' permanently' : ''}.`,
        columns: ['Version', 'Schema id'],
        rows,
        warnings: [
          permanent
            ? 'Consumers can no longer decode the records that have these ids, unless another subject has the same schema.'
            : 'The ids remain valid, so consumers can still decode existing records.',
          'New schemas are no longer compared with these versions, and producers that look them up will fail.',
        ],
        confirmation: subject,
        note: { text: `deleted the schema ${what}`, topic },
        apply: () =>
          registry.use(async () => {
            if (numbers.some((one) => live.includes(one))) await cached.delete(subject, target);
            if (permanent) await cached.delete(subject, { ...target, permanent });
            return `Deleted ${what}.`;
          }),
      };
    });
  };
}
