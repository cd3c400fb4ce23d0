import type { VNode } from 'preact';
import type { Condition, FlowNode } from '../../api/applications.ts';
import { queryOf } from '../api.ts';
import { Badge, notify, Text, type Tone, TopicLink } from '../ui/index.ts';
import { tokensOf } from './syntax.ts';

/** An element for each token of a longer text would make the page slow. */
const colouredMax = 100_000;

export function Code({ text }: { readonly text: string }): VNode {
  const tokens = tokensOf(text.slice(0, colouredMax));
  return (
    <>
      {tokens.map(([token, kind]) =>
        kind ? (
          <span class={`token-${kind}`}>
            <Text value={token} />
          </span>
        ) : (
          <Text value={token} />
        ),
      )}
      <Text value={text.slice(colouredMax)} />
    </>
  );
}

export function CopyButton({ label, text }: { readonly label: string; text(): string | Promise<string> }): VNode {
  const copy = (): Promise<void> =>
    Promise.resolve(text())
      .then(writeClipboard)
      .then(
        () => notify('Copied.'),
        (error: Error) => notify(`Nothing was copied. ${error.message}`, 'error'),
      );
  return (
    <button type="button" onClick={copy}>
      {label}
    </button>
  );
}

async function writeClipboard(text: string): Promise<void> {
  if (isSecureContext) return navigator.clipboard.writeText(text);
  // A page that is served without TLS has only the older interface.
  const onCopy = (event: ClipboardEvent): void => {
    event.preventDefault();
    event.clipboardData?.setData('text/plain', text);
  };
  document.addEventListener('copy', onCopy);
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', onCopy);
  if (!isCopied) throw new Error('The browser does not permit it.');
}

export const toneOf = (condition: Condition): Tone => (condition === 'idle' ? 'neutral' : condition);

export function Summary({ of }: { readonly of: Pick<FlowNode, 'summary' | 'condition'> }): VNode {
  return <Badge tone={toneOf(of.condition)}>{of.summary}</Badge>;
}

export function TopicLinks({ names }: { readonly names: readonly string[] }): VNode {
  return (
    <span class="topic-links">
      {names.length === 0 ? '–' : names.map((name) => <TopicLink key={name} name={name} />)}
    </span>
  );
}

export const connectorHref = (name: string): string => `/console/connectors${queryOf({ name })}`;
export const applicationHref = (id: string): string => `/console/streams${queryOf({ id })}`;
