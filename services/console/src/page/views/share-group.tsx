import type { VNode } from 'preact';
import type { GroupDetail, GroupPosition, QueueCounts } from '../../api-types.ts';
import { numberText, plural, sum } from '../format.ts';
import { Badge, Name, Notice, numberColumn, Stat, Stats, Table, TopicLink } from '../ui/index.ts';

export function QueueSummary({ offsets, share }: GroupDetail): VNode {
  const known = offsets.flatMap(({ counts }) => counts ?? []);
  const total = (state: keyof QueueCounts): number | null =>
    known.length === 0 ? null : known.reduce((sum, counts) => sum + counts[state], 0);
  const unwritten = total('awaitingDeadLetter') ?? 0;
  const discarded = sum(offsets.map(({ deadJobs }) => deadJobs?.discarded));
  const written = (total('dead') ?? 0) - unwritten - discarded;
  const letters = (
    <>
      <Letters count={written} topic={share?.deadLetterTopic} />{' '}
      {discarded > 0 && <Badge tone="warning">{numberText(discarded)} without a letter</Badge>}{' '}
      {unwritten > 0 && <Badge tone="warning">{plural(unwritten, 'letter')} not written yet</Badge>}
    </>
  );
  return (
    <>
      {share?.deadLetterProblem && (
        <Notice tone="warning">{`Dead letters are waiting, because ${share.deadLetterProblem}.`}</Notice>
      )}
      <Stats>
        <Stat label="Waiting" note="for a member or a key">
          {numberText(total('waiting'))}
        </Stat>
        <Stat label="Running" note="locked by a member">
          {numberText(total('running'))}
        </Stat>
        <Stat label="Delayed" note="until the next attempt">
          {numberText(total('delayed'))}
        </Stat>
        <Stat label="Dead" note={letters}>
          {numberText(total('dead'))}
        </Stat>
      </Stats>
    </>
  );
}

interface LettersProps {
  readonly count: number;
  readonly topic: NonNullable<GroupDetail['share']>['deadLetterTopic'];
}

/** Without a topic, the count may be of jobs that died under a release that did not record their letters. */
function Letters({ count, topic }: LettersProps): VNode {
  if (!topic) return <span>rejected or out of attempts</span>;
  if (topic.exists)
    return (
      <span>
        {plural(count, 'letter')} in <TopicLink name={topic.name} />
      </span>
    );
  return (
    <span>
      the topic <Name value={topic.name} /> does not exist
    </span>
  );
}

export function QueuePartitions({ offsets }: GroupDetail): VNode {
  return (
    <Table<GroupPosition>
      label="Partitions"
      rows={offsets}
      empty="The group has not read any partition."
      columns={[
        { title: 'Topic', sort: ({ topic }) => topic, cell: ({ topic }) => <TopicLink name={topic} /> },
        numberColumn('Partition', ({ partition }) => partition),
        { ...numberColumn('Start', ({ committed }) => committed), hint: 'The first offset that is not finished' },
        numberColumn('Waiting', ({ counts }) => counts?.waiting),
        numberColumn('Running', ({ counts }) => counts?.running),
        numberColumn('Delayed', ({ counts }) => counts?.delayed),
        numberColumn('Dead', ({ counts }) => counts?.dead),
      ]}
    />
  );
}
