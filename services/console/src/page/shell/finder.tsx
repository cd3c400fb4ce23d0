import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { GroupPage, TopicPage } from '../../api-types.ts';
import { groupHref, navigate, topicHref } from '../router.ts';
import { Dialog, dialog, Empty, Name, Notice } from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { useDestinations } from './destinations.ts';

const limit = 6;

/** Opens a page, a topic or a group by a part of its name. */
export function Finder(): VNode {
  const [search, setSearch] = useState('');
  const [position, setPosition] = useState(0);
  const topics = useApi<TopicPage>(search ? 'topics' : null, { search, limit }, 0);
  const groups = useApi<GroupPage>(search ? 'groups' : null, { search, limit }, 0);
  const error = topics.error ?? groups.error;
  const found = [
    ...useDestinations().map(({ title, href }) => ({ kind: 'Page', name: title, href })),
    ...(topics.data?.topics ?? []).map(({ name }) => ({ kind: 'Topic', name, href: topicHref(name) })),
    ...(groups.data?.groups ?? []).map(({ id }) => ({ kind: 'Group', name: id, href: groupHref(id) })),
  ].filter(({ name }) => name.toLowerCase().includes(search));
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    const chosen = found[position] ?? found[0];
    if (step === undefined || chosen === undefined || event.isComposing) return;
    event.preventDefault();
    setPosition((position + step + found.length) % found.length);
    if (step !== 0) return;
    dialog.set(null);
    navigate(chosen.href);
  };
  return (
    <Dialog title="Go to">
      <div class="stack">
        <input
          role="combobox"
          aria-label="Page, topic or group"
          placeholder="Page, topic or group"
          aria-expanded
          aria-controls="found"
          aria-activedescendant={`found-${position}`}
          onKeyDown={onKeyDown}
          onInput={(event) => {
            setSearch(event.currentTarget.value.trim().toLowerCase());
            setPosition(0);
          }}
        />
        <div id="found" role="listbox" aria-label="Results">
          {found.map(({ kind, name, href }, i) => (
            <a
              key={href}
              id={`found-${i}`}
              href={href}
              role="option"
              aria-selected={i === position}
              tabIndex={-1}
              onClick={() => dialog.set(null)}
            >
              <Name value={name} />
              <small>{kind}</small>
            </a>
          ))}
        </div>
        {error ? <Notice tone="error">{error.message}</Notice> : found.length === 0 && <Empty>No name matches.</Empty>}
      </div>
    </Dialog>
  );
}
