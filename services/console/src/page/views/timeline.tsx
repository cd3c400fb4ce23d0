import type { VNode } from 'preact';
import type { Story, Timeline } from '../../api-types.ts';
import { timeText } from '../format.ts';
import { Badge, Card, Empty, Icon, Loaded, Page, Search, Text, Time, useMatch } from '../ui/index.ts';
import { useApi } from '../use-api.ts';

export function FullTimeline(): VNode {
  return (
    <Page title="Timeline">
      <div class="toolbar">
        <Search label="Search events" />
      </div>
      <Card>
        <Stories />
      </Card>
    </Page>
  );
}

/** The events of the cluster, newest first. */
export function Stories({ max }: { readonly max?: number }): VNode {
  const matches = useMatch();
  return (
    <Loaded from={useApi<Timeline>('timeline')}>
      {({ stories, sinceMs }) => {
        const shown = stories
          .filter(({ title, steps }) => matches(title, ...steps.map(({ text }) => text)))
          .slice(0, max);
        return (
          <>
            {shown.length === 0 ? (
              <Empty>No events.</Empty>
            ) : (
              <ol class="timeline">
                {shown.map((story) => (
                  <Entry key={story.id} {...story} />
                ))}
              </ol>
            )}
            {max === undefined && (
              <p class="muted">
                This broker has recorded events since {timeText(sinceMs)}. Other brokers may have earlier events.
              </p>
            )}
          </>
        );
      }}
    </Loaded>
  );
}

function Entry({ severity, startedMs, endedMs, title, steps }: Story): VNode {
  const heading = (
    <>
      <Text value={title} /> {endedMs === null && <Badge tone={severity}>ongoing</Badge>}
    </>
  );
  return (
    <li class={severity}>
      <Icon name={severity} />
      <Time ms={startedMs} />
      {steps.length === 0 ? (
        <p>{heading}</p>
      ) : (
        <details>
          <summary>{heading}</summary>
          {steps.map(({ timeMs, text }) => (
            <p>
              <Time ms={timeMs} /> <Text value={text} />
            </p>
          ))}
        </details>
      )}
    </li>
  );
}
