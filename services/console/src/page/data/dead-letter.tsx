import type { VNode } from 'preact';
import { letterHeader, type RecordView } from '../../api/records.ts';
import type { GroupPage, JobPlace } from '../../api-types.ts';
import { Field, Options, textIn } from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { Change } from '../views/change.tsx';
import { topicPath } from './message-reader.ts';

interface Origin extends JobPlace {
  readonly group: string | undefined;
}

/** Returns undefined unless the record is a dead letter. */
export function originOf({ headers }: RecordView): Origin | undefined {
  const header = (field: string): string | undefined => letterHeader(headers, field)?.text;
  const [topic, partition, offset] = [header('topic'), Number(header('partition')), Number(header('offset'))];
  return topic && partition >= 0 && offset >= 0 ? { topic, partition, offset, group: header('group') } : undefined;
}

/** The letter of a consumer has no job, so the button appears only if a share group reads the original topic. */
export function RetryJob({ group, ...place }: Origin): VNode | null {
  const readers = useApi<GroupPage>(group === undefined ? `${topicPath(place.topic)}/groups` : null, {}, 0);
  const queues = readers.data?.groups.filter(({ type }) => /share/i.test(type)).map(({ id }) => id) ?? [];
  const [first, second] = group === undefined ? queues : [group];
  if (first === undefined) return null;
  return (
    <Change
      kind="retry-dead-job"
      title="Retry job"
      look="primary"
      input={(form) => ({ ...place, group: second === undefined ? first : textIn(form, 'group') })}
    >
      {second !== undefined && (
        <Field label="Group" hint="The letter does not name its group.">
          <select name="group">
            <Options of={queues} />
          </select>
        </Field>
      )}
    </Change>
  );
}
