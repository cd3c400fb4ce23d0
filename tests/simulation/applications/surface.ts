import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ESTree, parseSync } from 'rolldown/utils';

const sources = join(import.meta.dirname, '../../../services/client/src');

type Declaration = ESTree.Class | ESTree.TSInterfaceDeclaration;
type Member = ESTree.ClassElement | ESTree.TSSignature;

/**
 * Reads the public members of classes from the SDK's source, such as `Consumer.run`, and the properties of their
 * parameters at any depth, such as `Consumer.run(attempts)`. Kafka's settings are not included.
 */
export function surfaceOf(types: readonly string[]): string[] {
  const files = globSync('**/*.ts', {
    cwd: sources,
    exclude: ['**/*.test.ts', 'testing', 'admin', 'config.ts', 'consumer-record.ts'],
  });
  const texts = files.map((file) => readFileSync(join(sources, file), 'utf8'));

  const membersOf = (name: string, keyword = 'interface'): [string, Member][] => {
    const text = texts.find((each) => new RegExp(`^export (?:${keyword}) ${name}\\b`, 'm').test(each));
    if (text === undefined) return [];
    const declaration = parseSync('source.ts', text)
      .program.body.map((node) => (node as ESTree.ExportNamedDeclaration).declaration as Declaration | undefined)
      .find((node) => node?.id?.name === name) as Declaration;
    const bases = 'extends' in declaration ? declaration.extends.map(({ expression }) => nameOf(expression)) : [];
    const members: readonly Member[] = declaration.body.body;
    const isPublic = ({ start }: Member, index: number): boolean =>
      !text.slice(members[index - 1]?.end ?? declaration.start, start).includes('@internal');
    return [...bases.flatMap((base) => membersOf(base)), ...named(members.filter(isPublic))];
  };

  const optionsOf = (node: ESTree.Node | null): string[] => {
    // The parameters of a callback come from the SDK.
    if (typeof node !== 'object' || node === null || /^TS(FunctionType|MethodSignature)$/.test(node.type)) return [];
    let members = node.type === 'TSTypeLiteral' ? named(node.members) : [];
    if (node.type === 'TSTypeReference') members = membersOf(nameOf(node.typeName));
    const own = members.flatMap(([name, member]) => [name, ...optionsOf(member)]);
    return [...own, ...Object.values(node).flatMap(optionsOf)];
  };

  const names = types.flatMap((type) =>
    membersOf(type, 'class').flatMap(([name, member]) => {
      const options = member.type === 'MethodDefinition' ? member.value.params.flatMap(optionsOf) : [];
      return [`${type}.${name}`, ...options.map((option) => `${type}.${name}(${option})`)];
    }),
  );
  return [...new Set(names)];
}

function named(members: readonly Member[]): [string, Member][] {
  return members.flatMap((member) => ('key' in member && nameOf(member.key) ? [[nameOf(member.key), member]] : []));
}

/** Empty for a private name. */
function nameOf(node: ESTree.Node): string {
  if (node.type === 'MemberExpression') return nameOf(node.property);
  return node.type === 'Identifier' ? node.name : '';
}
