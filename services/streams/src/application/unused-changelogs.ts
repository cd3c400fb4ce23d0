import type { Admin, ClientLogger } from '@naru/client';

/**
 * Warns of the application's changelog topics that no store uses. A store whose generated name has changed starts
 * empty, and its old changelog is the only sign of that. `used` holds the topics of the topology.
 */
export async function warnOfUnusedChangelogs(
  admin: Admin,
  applicationId: string,
  used: ReadonlyMap<string, unknown>,
  logger: ClientLogger,
): Promise<void> {
  const prefix = `${applicationId}-`;
  try {
    const names = (await admin.listTopics()).map(({ name }) => name);
    const unused = names.filter((name) => name.startsWith(prefix) && name.endsWith('-changelog') && !used.has(name));
    if (unused.length === 0) return;
    // The topics of the application `orders-v2` also have the prefix of `orders`.
    const others = (await admin.listGroups()).filter(({ groupId }) => groupId.startsWith(prefix));
    for (const topic of unused.filter((name) => !others.some(({ groupId }) => name.startsWith(`${groupId}-`))))
      logger.warn(
        { topic },
        "no store uses this changelog topic: if its store was renamed, restore the name with the option 'store'. " +
          'Otherwise, delete the topic',
      );
  } catch (err) {
    logger.debug({ err }, 'failed to look for unused changelog topics');
  }
}
