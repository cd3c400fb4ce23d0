import { type Admin, AuthorizationError } from '@naru/client';

/** The default of `delete.retention.ms`, which is assumed for a topic whose settings the application may not read. */
const defaultMs = 86_400_000;

/** Returns for how long each topic keeps a tombstone, which a store must read in order to delete its row. */
export async function tombstoneRetentions(admin: Admin, topics: readonly string[]): Promise<Map<string, number>> {
  const described = await admin.describeConfigs(topics.map((name) => ({ type: 'topic', name }))).settled();
  return new Map(
    described.map(({ resource, error, entries }) => {
      if (error !== undefined && !(error instanceof AuthorizationError)) throw error;
      const setting = (name: string): string | undefined => entries.find((one) => one.name === name)?.value;
      const isCompacted = setting('cleanup.policy')?.includes('compact') ?? true;
      return [resource.name, isCompacted ? Number(setting('delete.retention.ms') ?? defaultMs) : Infinity];
    }),
  );
}
