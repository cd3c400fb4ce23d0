import type { VNode } from 'preact';
import type { ScramUser } from '../../api-types.ts';
import { queryOf } from '../api.ts';
import { plural } from '../format.ts';
import { Card, type Column, Field, Loaded, Page, Search, Table, textIn, useMatch, userIn } from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { Change } from './change.tsx';

const columns: readonly Column<ScramUser>[] = [
  { title: 'User', sort: ({ name }) => name, cell: ({ name }) => name },
  { title: 'Mechanisms', cell: ({ mechanisms }) => mechanisms.join(', ') },
  {
    title: 'Permissions',
    cell: ({ name }) => <a href={`/console/acls${queryOf({ search: `User:${name}` })}`}>Show ACLs</a>,
  },
];

const changes: Column<ScramUser> = {
  title: '',
  cell: ({ name: user }) => (
    <>
      <Change
        kind="set-user"
        title={`Change password of ${user}`}
        label="Change password"
        input={(form) => ({ user, password: passwordIn(form) })}
      >
        {/* Without the name, a password manager would offer to replace the password of the signed-in user. */}
        <input hidden readOnly aria-label="Name" autocomplete="username" value={user} />
        <PasswordFields />
      </Change>
      <Change kind="delete-user" title={`Delete ${user}`} label="Delete" look="danger" input={() => ({ user })} />
    </>
  ),
};

export function Users(): VNode {
  const users = useApi<readonly ScramUser[]>('users');
  const mayAlter = useMay()('alter');
  const matches = useMatch();
  const rows = users.data?.filter(({ name }) => matches(name)) ?? [];
  const create = (
    <Change
      kind="set-user"
      title="Create user"
      look="primary"
      input={(form) => ({ user: userIn(form, 'user'), password: passwordIn(form) })}
    >
      <Field label="Name">
        <input name="user" autocomplete="username" required autocapitalize="off" />
      </Field>
      <PasswordFields />
    </Change>
  );
  return (
    <Page title="Users" actions={mayAlter && create}>
      <div class="toolbar">
        <Search label="Search users" />
        <output>{users.data && plural(rows.length, 'user')}</output>
      </div>
      <Card>
        <Loaded from={users}>
          {() => (
            <Table
              label="Users"
              columns={[...columns, mayAlter && changes]}
              rows={rows}
              rowKey={({ name }) => name}
              empty="There are no users to show."
            />
          )}
        </Loaded>
      </Card>
      <p class="muted">
        These users have SCRAM credentials in the cluster. Users from the brokers' files, tokens and certificates are
        not listed.
      </p>
    </Page>
  );
}

function PasswordFields(): VNode {
  return (
    <div class="fields">
      <Field label="Password">
        <input name="password" type="password" autocomplete="new-password" required />
      </Field>
      <Field label="Repeat the password">
        <input name="repeated" type="password" autocomplete="new-password" required />
      </Field>
    </div>
  );
}

function passwordIn(form: FormData): string {
  if (form.get('password') !== form.get('repeated')) throw new Error('The passwords differ. Enter them again.');
  return textIn(form, 'password');
}
