import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import type { Source } from './repository.ts';

const fileLinesMax = 600;
const functionLinesMax = 70;
const parametersMax = 5;
const columnsMax = 120;

type FunctionNode = ESTree.Function | ESTree.ArrowFunctionExpression;

/** Comments and blank lines do not count, so that the limit never discourages documentation. */
export function fileSize(source: Source): string[] {
  const { path, lines } = source;
  const count = lines.length <= fileLinesMax ? lines.length : countCodeLines(source);
  if (count <= fileLinesMax) return [];
  return [`${path}: ${count} lines of code, more than ${fileLinesMax}: split the file by subject`];
}

function countCodeLines({ path, text }: Source): number {
  let code = '';
  let position = 0;
  for (const { start, end } of parseSync(path, text).comments) {
    code += text.slice(position, start) + text.slice(start, end).replaceAll(/[^\n]/g, '');
    position = end;
  }
  return (code + text.slice(position)).split('\n').filter((line) => line.trim() !== '').length;
}

/**
 * Checks the number of lines and parameters of functions.
 * Tests and contracts, which are lists of tests, are exempt.
 */
export function functionSize(source: Source): string[] {
  const { path, text } = source;
  if (path.endsWith('.test.ts') || path.includes('/contracts/') || !mayExceedLimits(source)) return [];
  const problems: string[] = [];
  visitFunctions(source, (node, name) => {
    const [lines, count] = [text.slice(node.start, node.end).split('\n').length, node.params.length];
    if (lines <= functionLinesMax && count <= parametersMax) return;
    const subject = `${path}:${lineAt(text, node.start)}: ${name}`;
    if (lines > functionLinesMax)
      problems.push(`${subject} has ${lines} lines, more than ${functionLinesMax}: extract its steps into functions`);
    if (count > parametersMax)
      problems.push(
        `${subject} has ${count} parameters, more than ${parametersMax}: group related parameters in an object`,
      );
  });
  return problems;
}

/** The end of a line such as `): void {`, or an arrow. */
const bodyStart = /[)}].*\{\}?$|=>/;

/**
 * Whether the layout of a file suggests a function that exceeds the limits. Parsing all files would take seconds.
 *
 * The formatter closes a bracket at the indentation of the line that opens it. The body of a long function is such a
 * pair of lines with many lines between them, where the first line ends like `) {` or contains an arrow. A long
 * parameter list appears as many lines before a `) {`, or as many commas in one line.
 */
function mayExceedLimits({ lines }: Source): boolean {
  const latest: number[] = [];
  return lines.some((line, i) => {
    const indentation = line.search(/\S/);
    if (indentation === -1) return false;
    const opening = latest[indentation] ?? i;
    latest[indentation] = i;
    const between = i - opening - 1;
    const first = line.charAt(indentation);
    // The parameters may account for some of the lines.
    if (')]}'.includes(first) && between > functionLinesMax / 2 && bodyStart.test(lines[opening] as string))
      return true;
    if (!bodyStart.test(line)) return false;
    return (first === ')' && between > parametersMax) || line.split(',').length > parametersMax;
  });
}

/**
 * Calls `visit` for every function with its name. An anonymous function receives the name of the enclosing function.
 */
function visitFunctions(source: Source, visit: (node: FunctionNode, name: string) => void): void {
  const names = new Map<unknown, string>();
  const enclosing: string[] = [];
  const nameValue = (value: unknown, key: ESTree.Node): void => {
    if (key.type === 'Identifier') names.set(value, key.name);
    else if (key.type === 'PrivateIdentifier') names.set(value, `#${key.name}`);
    else names.set(value, source.text.slice(key.start, key.end));
  };
  const enter = (node: FunctionNode): void => {
    const name = node.id?.name ?? names.get(node) ?? enclosing.at(-1) ?? 'anonymous function';
    enclosing.push(name);
    visit(node, name);
  };
  const leave = (): void => void enclosing.pop();
  new Visitor({
    VariableDeclarator: ({ id, init }) => nameValue(init, id),
    Property: ({ key, value }) => nameValue(value, key),
    PropertyDefinition: ({ key, value }) => nameValue(value, key),
    MethodDefinition: ({ key, value }) => nameValue(value, key),
    FunctionDeclaration: enter,
    'FunctionDeclaration:exit': leave,
    FunctionExpression: enter,
    'FunctionExpression:exit': leave,
    ArrowFunctionExpression: enter,
    'ArrowFunctionExpression:exit': leave,
  }).visit(parseSync(source.path, source.text).program);
}

/** The formatter keeps code within the columns, but does not touch comments. */
export function commentWidth({ path, text, lines }: Source): string[] {
  const wide = lines.flatMap((line, i) => (line.length > columnsMax ? [i + 1] : []));
  if (wide.length === 0) return [];
  const comments = parseSync(path, text).comments.map(
    ({ start, end }) => [lineAt(text, start), lineAt(text, end)] as const,
  );
  return wide
    .filter((line) => comments.some(([first, last]) => first <= line && line <= last))
    .map((line) => `${path}:${line}: a comment of ${lines[line - 1]?.length} columns: wrap it at ${columnsMax}`);
}

/** Line of an offset, counted from 1. */
function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let end = text.indexOf('\n'); end !== -1 && end < offset; end = text.indexOf('\n', end + 1)) line++;
  return line;
}
