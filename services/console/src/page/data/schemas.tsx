import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type { SubjectDetail, SubjectSummary } from '../../api/applications.ts';
import { queryOf, session } from '../api.ts';
import { plural } from '../format.ts';
import { setQuery, useQuery } from '../router.ts';
import { useStore } from '../store.ts';
import { Badge, Card, Empty, Loaded, Name, Options, Page, Search, Stat, Stats, Table, useMatch } from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { type DiffLine, differences } from './differences.ts';
import { Code, CopyButton, TopicLinks } from './parts.tsx';
import { RegisterSchema, SubjectActions, schemaTypes } from './schema-changes.tsx';
import { indentedJson } from './syntax.ts';

const refreshMs = 30_000;

export function Schemas(): VNode {
  const { subject } = useQuery();
  return subject === undefined ? <SubjectList /> : <SubjectPage key={subject} name={subject} />;
}

function subjectLink(subject: string, version?: number): VNode {
  return (
    <a href={`/console/schemas${queryOf({ subject, version })}`}>
      <Name value={subject} />
    </a>
  );
}

function SubjectList(): VNode {
  const list = useApi<readonly SubjectSummary[] | null>('subjects', {}, refreshMs);
  const matches = useMatch();
  const state = useStore(session);
  return (
    <Page title="Schemas" actions={list.data && state?.isWritable && <RegisterSchema />}>
      {list.data && (
        <div class="toolbar">
          <Search label="Search subjects" />
        </div>
      )}
      <Loaded from={list}>
        {(subjects) => (
          <Card>
            {subjects === null ? (
              <Empty>
                To see schemas, set <code>console.schema.registry.url</code> on the brokers.
              </Empty>
            ) : (
              <Table
                label="Subjects"
                empty="No subjects."
                rows={subjects.filter(({ name }) => matches(name))}
                columns={[
                  { title: 'Subject', sort: ({ name }) => name, cell: ({ name }) => subjectLink(name) },
                  { title: 'Topic', cell: ({ topic }) => <TopicLinks names={topic ? [topic] : []} /> },
                  {
                    title: 'Describes',
                    cell: ({ name, topic }) => (topic === null ? '–' : name.endsWith('-key') ? 'Keys' : 'Values'),
                  },
                ]}
              />
            )}
          </Card>
        )}
      </Loaded>
    </Page>
  );
}

function SubjectPage({ name }: { readonly name: string }): VNode {
  const detail = useApi<SubjectDetail>('subject', { name, version: useQuery().version }, refreshMs);
  return (
    <Page
      title={name}
      parent={['Schemas', '/console/schemas']}
      actions={detail.data && <SubjectActions {...detail.data} />}
      status={detail.data && <Badge>{schemaTypes[detail.data.type]}</Badge>}
    >
      <Loaded from={detail}>
        {(subject) => (
          <>
            <Stats>
              <Stat label="Version" note={`The latest is ${subject.versions.at(-1)}`}>
                {subject.version}
              </Stat>
              <Stat
                label="Schema id"
                note={
                  subject.topic && (
                    <>
                      Topic <TopicLinks names={[subject.topic]} />
                    </>
                  )
                }
              >
                {subject.id}
              </Stat>
              <Stat label="Compatibility">
                {subject.compatibility.charAt(0) + subject.compatibility.slice(1).toLowerCase().replace('_', ', ')}
              </Stat>
            </Stats>
            <SchemaText subject={subject} />
            {subject.references.length > 0 && (
              <Card title="References">
                <Table
                  label="References"
                  rows={subject.references}
                  columns={[
                    { title: 'Name', cell: (one) => one.name },
                    { title: 'Subject', cell: (one) => subjectLink(one.subject, one.version) },
                    { title: 'Version', isNumber: true, cell: (one) => one.version },
                  ]}
                />
              </Card>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

/** A short object stays on one line, so that an added field is one added line. References can differ too. */
function textOf({ type, schema, references }: SubjectDetail): string {
  const onOneLine = (part: string): string =>
    part.replace(/\n */g, ' ').length > 100 ? part : part.replace(/\n */g, ' ');
  const text =
    type === 'PROTOBUF' ? schema.trimEnd() : indentedJson(schema).replace(/(?<!^)\{\n[^{}]*\n *\}/g, onOneLine);
  return [
    ...references.map(({ name, subject, version }) => `// ${name} is version ${version} of ${subject}`),
    text,
  ].join('\n');
}

function SchemaText({ subject }: { readonly subject: SubjectDetail }): VNode {
  const { name, version, versions, schema } = subject;
  const { against = String(versions.findLast((one) => one < version) ?? 'none') } = useQuery();
  const other = useApi<SubjectDetail>(against === 'none' ? null : 'subject', { name, version: against }, 0);
  const base = against === 'none' ? subject : other.data;
  const lines = useMemo(() => base && differences(textOf(base), textOf(subject)), [base, subject]);
  const count = (kind: DiffLine[0]): number => lines?.filter(([change]) => change === kind).length ?? 0;
  const titles = (prefix: string, all: readonly number[]) =>
    Object.fromEntries(all.map((one) => [one, `${prefix} ${one}`]));
  const actions = (
    <>
      <select
        aria-label="Version"
        value={version}
        onChange={(event) => setQuery({ version: event.currentTarget.value, against: '' })}
      >
        <Options of={titles('Version', versions)} />
      </select>
      <select
        aria-label="Compare with"
        value={against}
        onChange={(event) => setQuery({ against: event.currentTarget.value })}
      >
        <Options
          of={{
            ...titles(
              'Compared with version',
              versions.filter((one) => one !== version),
            ),
            none: 'No comparison',
          }}
        />
      </select>
      <CopyButton label="Copy" text={() => schema} />
    </>
  );
  const line = ([change, text]: DiffLine): VNode => {
    const Tag = ({ same: 'span', added: 'ins', removed: 'del' } as const)[change];
    return (
      <Tag>
        <Code text={text} />
      </Tag>
    );
  };
  return (
    <Card
      title={other.data ? `${plural(count('added'), 'line')} added, ${count('removed')} removed` : 'Schema'}
      actions={actions}
    >
      <Loaded from={{ ...other, data: lines }}>{(all) => <pre class="schema-text flush">{all.map(line)}</pre>}</Loaded>
    </Card>
  );
}
