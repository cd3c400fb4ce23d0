import type { Story, Timeline } from '../api-types.ts';
import { get } from './api.ts';
import { h, render } from './dom.ts';
import { timeText } from './format.ts';
import { keepFresh, timeOf, type View } from './view.ts';

/** Shows the events of the cluster, newest first. */
export function timelineView(view: View): void {
  keepFresh(
    view,
    (signal) => get<Timeline>('/v1/timeline', {}, signal),
    (timeline) => {
      render(view.place, h('h1', {}, 'Timeline'), storyList(timeline, Number.POSITIVE_INFINITY));
    },
  );
}

export function storyList({ stories, sinceMs }: Timeline, max: number): HTMLElement {
  const shown = stories.slice(0, max);
  const since = h(
    'p',
    { class: 'quiet' },
    `This broker has recorded events since ${timeText(sinceMs)}. Other brokers may have earlier events.`,
  );
  if (shown.length === 0) return h('div', {}, h('p', {}, 'No events.'), since);
  const items = shown.map((story) => h('li', { key: story.id, class: story.severity }, ...storyOf(story)));
  return h('div', {}, h('ol', { class: 'timeline' }, ...items), shown.length === stories.length && since);
}

function storyOf({ startedMs, endedMs, title, steps }: Story): (Node | string)[] {
  const state = endedMs === null ? h('span', { class: 'badge under-replicated' }, 'ongoing') : '';
  if (steps.length === 0) return [timeOf(startedMs), ' ', h('span', {}, title)];
  return [
    timeOf(startedMs),
    ' ',
    h(
      'details',
      {},
      h('summary', {}, title, ' ', state),
      h('ol', {}, ...steps.map((step) => h('li', {}, timeOf(step.timeMs), ' ', step.text))),
    ),
  ];
}
