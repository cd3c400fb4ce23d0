import type { ConnectRecord } from '../api/record.ts';
import type { TransformStep } from '../plugins/plan.ts';
import { isUserCode } from '../plugins/user-code.ts';

const routesByName = /(?:^|\.)(?:RegexRouter|ByLogicalTableRouter)$/;
const routesByContent = /Router$|ExtractTopic/;

/** Returns a function that names a topic after the transforms, or returns undefined if that depends on the record. */
export function topicRouter(transforms: readonly TransformStep[]): (topic: string) => string | undefined {
  const steps = transforms
    .filter(({ name }) => isUserCode(name) || routesByName.test(name) || routesByContent.test(name))
    .map(({ name, plugin, config, predicate, negate }) => {
      const selects = predicate?.name.endsWith('TopicNameMatches') && predicate.plugin.create(predicate.config);
      const isKnown = !isUserCode(name) && routesByName.test(name) && selects !== false;
      return { selects, negate, route: isKnown ? plugin.create(config) : undefined };
    });
  return (topic) => {
    let record: ConnectRecord = { topic, key: null, value: null, headers: [] };
    for (const { selects, negate, route } of steps) {
      if (selects && Boolean(selects(record)) === negate) continue;
      if (route === undefined) return undefined;
      record = route(record) as ConnectRecord;
    }
    return record.topic;
  };
}
