import { parseSync } from 'rolldown/utils';

/** A conditionally executed piece of code, such as a branch of an `if`. */
export interface Region {
  readonly id: number;
  /** The string and number literals in the region. An input may need to contain them to reach more code. */
  readonly literals: (string | number)[];
}

export interface InstrumentOptions {
  readonly newRegion: () => Region;
  /** Name of the global function that each region calls with its id. */
  readonly counter: string;
}

interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [key: string]: unknown;
}

interface Insertion {
  readonly at: number;
  readonly text: string;
}

/** The children of a syntax node that are executed conditionally. */
const branches: Readonly<Record<string, readonly string[]>> = {
  IfStatement: ['consequent', 'alternate'],
  ConditionalExpression: ['consequent', 'alternate'],
  LogicalExpression: ['right'],
  ForStatement: ['body'],
  ForInStatement: ['body'],
  ForOfStatement: ['body'],
  WhileStatement: ['body'],
  SwitchCase: ['consequent'],
  CatchClause: ['body'],
  FunctionDeclaration: ['body'],
  FunctionExpression: ['body'],
  ArrowFunctionExpression: ['body'],
};

/** TypeScript nodes that wrap an expression. All other TypeScript nodes are types. */
const typedExpressions = ['TSAsExpression', 'TSNonNullExpression', 'TSSatisfiesExpression'];

/** Inserts a call at the start of every region. Line numbers are preserved, so that stack traces stay correct. */
export function instrument(path: string, text: string, options: InstrumentOptions): string {
  const insertions: Insertion[] = [];
  const { program } = parseSync(path, text);
  new Instrumenter(insertions, options).visit(program as unknown as Node, options.newRegion());
  let result = '';
  let from = 0;
  // The sort keeps the order of insertions at the same place.
  for (const { at, text: added } of insertions.sort((a, b) => a.at - b.at)) {
    result += text.slice(from, at) + added;
    from = at;
  }
  return result + text.slice(from);
}

class Instrumenter {
  readonly #insertions: Insertion[];
  readonly #options: InstrumentOptions;

  constructor(insertions: Insertion[], options: InstrumentOptions) {
    this.#insertions = insertions;
    this.#options = options;
  }

  visit(node: Node, region: Region): void {
    if (node.type.startsWith('TS') && !typedExpressions.includes(node.type)) return;
    const { value } = node;
    if (node.type === 'Literal' && (typeof value === 'string' || typeof value === 'number'))
      region.literals.push(value);
    for (const [key, part] of Object.entries(node)) {
      const isBranch = branches[node.type]?.includes(key) ?? false;
      if (Array.isArray(part)) this.#visitList(part.filter(isNode), region, isBranch);
      else if (isNode(part)) {
        if (isBranch) this.#enter(part);
        else this.visit(part, region);
      }
    }
    // An `if` without an `else` has an implicit second branch.
    if (node.type === 'IfStatement' && node.alternate === null) this.#insert(node.end, ` else ${this.#call()}`);
  }

  #visitList(nodes: readonly Node[], region: Region, isBranch: boolean): void {
    const [first] = nodes;
    if (!isBranch || first === undefined) {
      for (const node of nodes) this.visit(node, region);
      return;
    }
    const inner = this.#options.newRegion();
    this.#insert(first.start, this.#call(inner));
    for (const node of nodes) this.visit(node, inner);
  }

  #enter(node: Node): void {
    const region = this.#options.newRegion();
    const call = this.#call(region);
    if (node.type === 'BlockStatement' || node.type === 'FunctionBody') {
      this.#insert(node.start + 1, call);
      this.visit(node, region);
      return;
    }
    const isStatement = node.type.endsWith('Statement');
    this.#insert(node.start, isStatement ? `{${call}` : `(${call.slice(0, -1)},`);
    this.visit(node, region);
    this.#insert(node.end, isStatement ? '}' : ')');
  }

  #call({ id } = this.#options.newRegion()): string {
    return `${this.#options.counter}(${id});`;
  }

  #insert(at: number, text: string): void {
    this.#insertions.push({ at, text });
  }
}

function isNode(value: unknown): value is Node {
  return typeof value === 'object' && value !== null && 'type' in value && 'start' in value;
}
