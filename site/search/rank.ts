/**
 * Ranks pages for a question with BM25F. A page needs only some of the words. Its score has two parts: what the whole
 * page is about, and how well its best section answers the question.
 */
import { isTypoOf, synonymsOf, termsOf } from './words.ts';

export interface Section {
  /** Empty for the text before the first heading. */
  readonly heading: string;
  readonly anchor: string;
  /** Paragraphs, list items and table rows. */
  readonly passages: readonly string[];
}

export interface SearchPage {
  readonly address: string;
  readonly title: string;
  readonly chapter: string;
  /** The texts of the links to the page. */
  readonly names: readonly string[];
  /** A factor of the page's score. */
  readonly weight: number;
  readonly sections: readonly Section[];
}

export interface Result {
  readonly page: SearchPage;
  readonly section: Section;
  /** The passage of the section that matches best. */
  readonly passage: string;
}

/** Weighted counts of terms. */
type Counts = Map<string, number>;

/** A term of the question and the terms that may stand for it, each with the most that it can add to a score. */
type Alternatives = readonly (readonly [term: string, worth: number])[];

/** How many occurrences in a text of average length an occurrence in each place is worth. */
const boost = { title: 8, heading: 3, name: 1, introduction: 1, definition: 20 };
/** What a term is worth, compared with a word that the user wrote. */
const worth = { pair: 0.35, synonym: 0.75, guess: 0.7 };

function add(counts: Counts, texts: readonly string[], weight: number): Counts {
  for (const text of texts) {
    const { words, names, pairs } = termsOf(text);
    for (const term of [...words, ...names, ...pairs]) counts.set(term, (counts.get(term) ?? 0) + weight);
  }
  return counts;
}

/** A name that is the whole first cell of a row, as in a table of settings, is defined there and not only mentioned. */
function definedNames({ passages }: Section): string[] {
  return passages.flatMap((passage) => termsOf(/^\S+(?= · )/.exec(passage)?.[0] ?? '').names);
}

const definitionOf = (name: string): string => `definition of ${name}`;

function scoreOf(counts: Counts, question: readonly Alternatives[], saturation: number): number {
  const scoreOfTerm = ([term, most]: Alternatives[number]): number => {
    const count = counts.get(term) ?? 0;
    return (most * count) / (count + saturation);
  };
  return question.reduce((sum, alternatives) => sum + Math.max(0, ...alternatives.map(scoreOfTerm)), 0);
}

function best<T>(items: readonly T[], score: (item: T) => number): T | undefined {
  const scores = items.map(score);
  return items[scores.indexOf(Math.max(...scores))];
}

/** Returns the weight of a word in a text, which is lower if the text is longer than the others. */
function lengthWeight(all: readonly (readonly string[])[]): (texts: readonly string[]) => number {
  const average = all.flat().join('').length / all.length;
  return (texts) => 1 / (0.4 + (0.6 * texts.join('').length) / average);
}

export class SearchIndex {
  readonly #pages;
  /** The number of sections that have each term. */
  readonly #frequencies: Counts = new Map();
  readonly #sectionCount: number;

  constructor(pages: readonly SearchPage[]) {
    const textOf = ({ sections }: SearchPage) => sections.flatMap(({ passages }) => passages);
    const allSections = pages.flatMap(({ sections }) => sections);
    const inPage = lengthWeight(pages.map(textOf));
    const inSection = lengthWeight(allSections.map(({ passages }) => passages));
    this.#sectionCount = allSections.length;
    this.#pages = pages.map((page) => {
      const counts = add(new Map(), [page.title], boost.title);
      add(counts, [page.chapter, ...new Set(page.names)], boost.name);
      add(counts, page.sections[0]?.passages.slice(0, 1) ?? [], boost.introduction);
      add(
        counts,
        page.sections.map(({ heading }) => heading),
        boost.heading,
      );
      add(counts, textOf(page), inPage(textOf(page)));
      const sections = page.sections.map((section) => {
        const own = add(new Map(), section.passages, inSection(section.passages));
        for (const name of definedNames(section))
          for (const each of [counts, own]) each.set(definitionOf(name), boost.definition);
        add(own, [section.heading || page.title], boost.heading);
        for (const term of own.keys()) this.#frequencies.set(term, (this.#frequencies.get(term) ?? 0) + 1);
        return { section, counts: add(own, [page.title], 1) };
      });
      return { page, counts, sections, title: termsOf(page.title).words };
    });
  }

  /** Returns at most one result for each page, and the terms that were searched for. */
  search(text: string, limit = 10): { results: Result[]; terms: ReadonlySet<string> } {
    const question = this.#parse(text);
    const terms = new Set(question.flat().map(([term]) => term));
    const scored = this.#pages.map(({ page, counts, sections, title }) => {
      const top = best(sections, (each) => scoreOf(each.counts, question, 1.2))!;
      // Other words in a title mean that the page is about something narrower than the question.
      const covered = title.filter((word) => terms.has(word)).length / Math.max(1, title.length);
      // Many links lead to the main page of a subject.
      const prior = page.weight * (1 + 0.15 * covered) * (1 + 0.04 * Math.log(1 + page.names.length));
      const score = prior * (scoreOf(counts, question, 3) + 0.6 * scoreOf(top.counts, question, 1.2));
      return { page, section: top.section, score };
    });
    const results = scored
      .filter(({ score }) => score > 0)
      .sort((a, b) => b.score - a.score)
      .slice(0, limit)
      .map(({ page, section }) => {
        const passage = best(section.passages, (each) => scoreOf(add(new Map(), [each], 1), question, 0.2)) ?? '';
        return { page, section, passage };
      });
    return { results, terms };
  }

  #parse(text: string): Alternatives[] {
    const { words, names, pairs } = termsOf(text);
    const alternativesOf = (term: string, factor: number, guesses: readonly string[] = []): Alternatives => {
      const synonyms = synonymsOf(term);
      // A rare word for a common thing, such as "message" for "record", says no more than the common word.
      const most = synonyms.length > 0 ? Math.max(...synonyms.map((each) => this.#rarity(each))) + 1 : Infinity;
      const rarity = Math.min(this.#rarity(term), most);
      const others = (terms: readonly string[], share: number): Alternatives =>
        terms.map((other) => [other, share * Math.min(rarity, this.#rarity(other))]);
      return [[term, factor * rarity], ...others(synonyms, worth.synonym), ...others(guesses, worth.guess)];
    };
    return [
      ...[...new Set(words)].map((word) => alternativesOf(word, 1, this.#guesses(word, word === words.at(-1)))),
      ...[...new Set(names)].map((name) => alternativesOf(name, 1)),
      // Someone who types only a name looks for its definition.
      ...(/\s/.test(text.trim()) ? [] : names.map((name) => alternativesOf(definitionOf(name), 2))),
      ...[...new Set(pairs)].map((pair) => alternativesOf(pair, worth.pair)),
    ];
  }

  #rarity(term: string): number {
    return Math.log(1 + this.#sectionCount / (1 + (this.#frequencies.get(term) ?? 0)));
  }

  /** What an unknown word may mean: it has a typing error, or the user is still typing it. */
  #guesses(word: string, isLast: boolean): string[] {
    if (this.#frequencies.has(word) || synonymsOf(word).length > 0) return [];
    const isMeant = (term: string): boolean =>
      (isLast && term.startsWith(word)) ||
      (word.length > 4 && isTypoOf(word, term)) ||
      (term.length > 4 && word.length - term.length < 4 && word.startsWith(term));
    return [...this.#frequencies.keys()].filter((term) => !term.includes(' ') && isMeant(term));
  }
}
