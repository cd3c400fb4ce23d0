import { describe, expect, test } from 'vitest';
import { UsageError } from '../harness/command-line.ts';
import { type ChaosOptions, parseArguments } from './arguments.ts';
import { cells, shortCells, smokeCells } from './cells.ts';

const parse = (line: string) => parseArguments(line.split(' ').filter(Boolean));
const names = (line: string): string[] => (parse(line) as ChaosOptions).cells.map((cell) => cell.name);

describe('arguments of npm run chaos', () => {
  test('profiles and names select cells, each once', () => {
    expect(names('--minutes 5')).toEqual(smokeCells);
    expect(names('--profile nightly')).toEqual(cells.map((cell) => cell.name));
    expect(names('--cell steady/kill-leader')).toEqual(['steady/kill-leader']);
    expect(names('--cell power-loss --cell steady/power-loss-everything')).toEqual(
      cells.map((cell) => cell.name).filter((name) => name.includes('power-loss')),
    );
  });

  test('every cell runs once by default, and --short runs a fixed selection, both without a time limit', () => {
    const once = { runs: 'once', limitMs: Number.POSITIVE_INFINITY };
    expect(parse('')).toMatchObject({ ...once, cells });
    expect(parse('--short')).toMatchObject({ ...once, seed: 1 });
    expect(names('--short')).toEqual(shortCells);
  });

  test('the shards together run every cell once', () => {
    expect([1, 2, 3].flatMap((shard) => names(`--shard ${shard}/3`)).sort()).toEqual(names('').sort());
    for (const shard of ['3/2', '0/2']) expect(() => parse(`--shard ${shard}`)).toThrow(`to COUNT, not '${shard}'`);
    expect(() => parse('--short --shard 4/4')).toThrow('use at most 3 shards');
  });

  test('time', () => {
    expect(parse('--profile smoke')).toMatchObject({ limitMs: 300_000, faultMs: 6_000 });
    expect(parse('--profile nightly')).toMatchObject({ limitMs: 7_200_000 });
    expect(parse('--once --fault-seconds 0.5')).toMatchObject({ limitMs: Number.POSITIVE_INFINITY, faultMs: 500 });
  });

  test('--runs has a time limit only with --minutes', () => {
    expect(parse('--runs 100')).toMatchObject({ runs: 100, limitMs: Number.POSITIVE_INFINITY });
    expect(parse('--runs 100 --minutes 2')).toMatchObject({ runs: 100, limitMs: 120_000 });
  });

  test('--list prints all cells or the selected ones', () => {
    expect(parse('--list')).toEqual({ kind: 'list', cells });
    expect(parse('--list --cell kafkajs/none')).toMatchObject({ cells: [{ name: 'kafkajs/none' }] });
  });

  test.each([
    ['--cell nosuch', `no cell matches 'nosuch'`],
    ['--cell kill --cell nosuch', `no cell matches 'nosuch'`],
    ['--cell', '--cell'],
    ['--cell=', `no cell matches ''`],
    ['--minutes 0', "--minutes is a number above 0, not '0'"],
    ['--minutes x', "not 'x'"],
    ['--once --minutes 3', 'cannot be combined with --minutes'],
    ['--short --minutes 2', '--minutes: not allowed with --short'],
    ['--runs 0', '--runs is a whole number from 1 on'],
    ['--runs 2 --once', 'both set the number of runs'],
    ['--streams {', '--streams is a JSON object'],
    ['--streams 3', '--streams is a JSON object'],
    ['--profile nosuch', "--profile is smoke or nightly, not 'nosuch'"],
    ['--profile smoke --cell kill', 'both choose cells'],
    ['--network air', "--network is namespaces or proxies, not 'air'"],
    ['--fault-seconds 0', '--fault-seconds is a number above 0'],
    ['--seed x', "--seed is a whole number from 0 on, not 'x'"],
    ['--mutant nosuch', `no mutant is called 'nosuch'`],
    ['--nosuch', '--nosuch'],
    ['steady/kill-leader', 'steady/kill-leader'],
  ])('%s is rejected with a message', (line, sentence) => {
    expect(() => parse(line)).toThrow(UsageError);
    expect(() => parse(line)).toThrow(sentence);
  });
});
