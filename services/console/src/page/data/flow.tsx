import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Flow as FlowData, FlowNode } from '../../api/applications.ts';
import { numberText } from '../format.ts';
import { groupHref, topicHref, useQuery } from '../router.ts';
import { Card, Empty, Icon, Loaded, Name, Notice, Page, Search, useMatch } from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { type Layout, layOut, lineage, type Place } from './flow-layout.ts';
import { applicationHref, connectorHref } from './parts.tsx';

const kinds = {
  connector: { title: 'Connector', icon: 'connectors', href: connectorHref },
  topic: { title: 'Topic', icon: 'topics', href: topicHref },
  application: { title: 'Streams', icon: 'streams', href: applicationHref },
  group: { title: 'Group', icon: 'groups', href: groupHref },
} as const;

/** The size of a node and the distances between nodes, in pixels. */
const [width, height, columnStep, rowStep] = [176, 60, 224, 76];
const nodesMax = 300;

export function Flow(): VNode {
  const flow = useApi<FlowData>('flow', {}, 15_000);
  return (
    <Page title="Data flow">
      <div class="toolbar">
        <Search label="Search the flow" />
      </div>
      <Loaded from={flow}>{(data) => <Selection flow={data} />}</Loaded>
    </Page>
  );
}

function Selection({ flow }: { readonly flow: FlowData }): VNode {
  const { nodes, edges, problems } = flow;
  const matches = useMatch();
  const [count, layout] = useMemo(() => {
    const found = lineage(
      [...nodes.keys()].filter((i) => matches(nodes[i]!.name)),
      edges,
    );
    return [found.size, layOut([...found].slice(0, nodesMax), edges)] as const;
  }, [flow, useQuery().search]);
  const nothing = nodes.length > 0 ? 'Nothing matches.' : 'No connector, Streams application or group uses a topic.';
  return (
    <>
      {problems.map((problem) => (
        <Notice key={problem} tone="warning">
          {problem}
        </Notice>
      ))}
      {count > nodesMax && (
        <Notice tone="info">
          The picture shows {nodesMax} of {numberText(count)} items. Search for a name to see its part of the flow.
        </Notice>
      )}
      <Card>{count === 0 ? <Empty>{nothing}</Empty> : <Picture flow={flow} layout={layout} />}</Card>
    </>
  );
}

function Picture({ flow: { nodes, edges }, layout }: { readonly flow: FlowData; readonly layout: Layout }): VNode {
  const [pointed, setPointed] = useState<number>();
  const related = pointed !== undefined && layout.places.has(pointed) ? lineage([pointed], edges) : undefined;
  const isFaint = (node: number): boolean => related?.has(node) === false;
  const size = { width: (layout.columns - 1) * columnStep + width, height: (layout.rows - 1.25) * rowStep + height };
  const targetsOf = (node: number): string =>
    edges.flatMap(([from, to]) => (from === node ? nodes[to]!.name : [])).join(', ');
  return (
    <div class="flow flush">
      <div>
        <svg {...size} aria-hidden="true">
          <marker id="flow-arrow" markerWidth="5" markerHeight="5" refX="4.5" refY="2.5" orient="auto-start-reverse">
            <path d="M0 0L5 2.5L0 5z" />
          </marker>
          {layout.routes.map(({ edge, places, isReversed }) => (
            <path
              key={String(edge)}
              d={pathOf(places)}
              data-faint={edge.some(isFaint)}
              {...{ [isReversed ? 'marker-start' : 'marker-end']: 'url(#flow-arrow)' }}
            />
          ))}
        </svg>
        {Array.from(layout.places, ([i, place]) => (
          <Box
            key={nodes[i]!.kind + nodes[i]!.name}
            node={nodes[i]!}
            place={place}
            targets={targetsOf(i)}
            isFaint={isFaint(i)}
            onPoint={(isPointed) => setPointed(isPointed ? i : undefined)}
          />
        ))}
      </div>
    </div>
  );
}

interface BoxProps {
  readonly node: FlowNode;
  readonly place: Place;
  /** Describes the arrows for screen readers. */
  readonly targets: string;
  readonly isFaint: boolean;
  onPoint(isPointed: boolean): void;
}

function Box({ node: { kind, name, summary, condition }, place, targets, isFaint, onPoint }: BoxProps): VNode {
  const { title, icon, href } = kinds[kind];
  const [enter, leave] = [() => onPoint(true), () => onPoint(false)];
  const style = {
    left: `${place.column * columnStep}px`,
    top: `${place.row * rowStep}px`,
    width: `${width}px`,
    height: `${height}px`,
  };
  return (
    <a
      href={href(name)}
      title={name}
      style={style}
      aria-label={`${title} ${name}: ${summary}${targets && `. Flows to ${targets}`}`}
      data-kind={kind}
      data-condition={condition}
      data-faint={isFaint}
      onMouseEnter={enter}
      onFocus={enter}
      onMouseLeave={leave}
      onBlur={leave}
    >
      <Icon name={icon} />
      <strong>
        <Name value={name} />
      </strong>
      <small>
        {title} · <span>{summary}</span>
      </small>
    </a>
  );
}

function pathOf(places: readonly Place[]): string {
  const y = ({ row }: Place): number => row * rowStep + height / 2;
  const curves = places.slice(1).map((place, i) => {
    const [right, from] = [place.column * columnStep, y(places[i]!)];
    const left = right - columnStep + width;
    const middle = (left + right - 8) / 2;
    return `${i === 0 ? 'M' : 'L'}${left} ${from}C${middle} ${from} ${middle} ${y(place)} ${right - 8} ${y(place)}H${right}`;
  });
  return curves.join('');
}
