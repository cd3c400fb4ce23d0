import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { type Acl, type AclList, type ResourceType, resourceTypes } from '../../api-types.ts';
import { plural } from '../format.ts';
import {
  Badge,
  Card,
  type Column,
  Field,
  Loaded,
  Name,
  Notice,
  Options,
  Page,
  Search,
  Table,
  textIn,
  useMatch,
  userIn,
} from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { Change } from './change.tsx';

const columns: readonly Column<Acl>[] = [
  { title: 'Principal', sort: ({ principal }) => principal, cell: ({ principal }) => principal },
  {
    title: 'Permission',
    sort: ({ permission }) => permission,
    cell: ({ permission }) => <Badge tone={permission === 'allow' ? 'good' : 'error'}>{permission}</Badge>,
  },
  { title: 'Operation', sort: ({ operation }) => operation, cell: ({ operation }) => operation },
  {
    title: 'Resource',
    sort: (acl) => `${acl.resourceType} ${acl.resourceName}`,
    cell: (acl) => (
      <>
        <small>{acl.resourceType}</small> <Name value={acl.resourceName} />{' '}
        {acl.patternType === 'prefixed' && <Badge>prefix</Badge>}
      </>
    ),
  },
  { title: 'Host', cell: ({ host }) => (host === '*' ? <small>any</small> : host) },
];

const deletion: Column<Acl> = {
  title: '',
  cell: (acl) => (
    <Change kind="delete-acls" title="Delete ACL" label="Delete" look="danger" input={() => ({ acls: [acl] })} />
  ),
};

export function Acls(): VNode {
  const list = useApi<AclList>('acls');
  const mayAlter = useMay()('alter') && list.data?.isEnabled === true;
  const matches = useMatch();
  const rows = list.data?.acls.filter((acl) => matches(...Object.values(acl))) ?? [];
  return (
    <Page
      title="ACLs"
      actions={
        mayAlter && (
          <Change kind="create-acls" title="Add ACLs" look="primary" input={aclsIn}>
            <AclFields />
          </Change>
        )
      }
    >
      <Loaded from={list}>
        {({ isEnabled }) =>
          isEnabled ? (
            <>
              <div class="toolbar">
                <Search label="Search ACLs" />
                <output>{plural(rows.length, 'ACL')}</output>
              </div>
              <Card>
                <Table
                  label="ACLs"
                  columns={[...columns, mayAlter && deletion]}
                  rows={rows}
                  rowKey={(acl) => JSON.stringify(acl)}
                  empty="There are no ACLs to show. Super users need none."
                />
              </Card>
            </>
          ) : (
            <Notice tone="info">
              The cluster has no authorizer, so it allows every operation. Set <code>authorizer.class.name</code> on the
              brokers to use ACLs.
            </Notice>
          )
        }
      </Loaded>
    </Page>
  );
}

/** The operations that have an effect on each type of resource. */
const operationsOn: Readonly<Record<ResourceType, readonly Acl['operation'][]>> = {
  topic: ['read', 'write', 'describe', 'create', 'delete', 'alter', 'describe-configs', 'alter-configs', 'all'],
  group: ['read', 'describe', 'delete', 'describe-configs', 'alter-configs', 'all'],
  cluster: [
    'describe',
    'create',
    'alter',
    'describe-configs',
    'alter-configs',
    'cluster-action',
    'idempotent-write',
    'all',
  ],
  'transactional-id': ['write', 'describe', 'all'],
};

function AclFields(): VNode {
  const [type, setType] = useState<ResourceType>('topic');
  return (
    <>
      <Field label="Principal" hint="For example User:orders-service, or User:* for all users.">
        <input name="principal" required autocapitalize="off" />
      </Field>
      <div class="fields">
        <Field label="Resource type">
          <select name="type" onChange={(event) => setType(event.currentTarget.value as ResourceType)}>
            <Options of={resourceTypes} />
          </select>
        </Field>
        {type !== 'cluster' && (
          <>
            <Field label="Resource name">
              <input name="resource" required autocapitalize="off" placeholder="a name, or * for all" />
            </Field>
            <Field label="Match">
              <select name="pattern">
                <Options of={{ literal: 'the exact name', prefixed: 'names with this prefix' }} />
              </select>
            </Field>
          </>
        )}
      </div>
      <fieldset key={type} class="fields">
        <legend>Operations</legend>
        {operationsOn[type].map((name) => (
          <label key={name} class="check">
            <input type="checkbox" name="operation" value={name} />
            {name}
          </label>
        ))}
      </fieldset>
      <div class="fields">
        <Field label="Permission">
          <select name="permission">
            <Options of={['allow', 'deny']} />
          </select>
        </Field>
        <Field label="Host">
          <input name="host" placeholder="any" />
        </Field>
      </div>
    </>
  );
}

function aclsIn(form: FormData): { acls: Acl[] } {
  const operations = form.getAll('operation');
  if (operations.length === 0) throw new Error('Select at least one operation.');
  const principal = textIn(form, 'principal').trim();
  const common = {
    // Another type of principal is refused, instead of becoming a part of the name.
    principal: /^(?!User:)\w+:/i.test(principal) ? principal : `User:${userIn(form, 'principal')}`,
    host: textIn(form, 'host').trim() || '*',
    permission: form.get('permission'),
    resourceType: form.get('type'),
    resourceName: form.has('resource') ? textIn(form, 'resource').trim() : 'kafka-cluster',
    patternType: form.get('pattern') ?? 'literal',
  };
  return { acls: operations.map((operation) => ({ ...common, operation }) as Acl) };
}
