import fc from 'fast-check';
import { expect, it } from 'vitest';
import { DataError } from '../../api/errors.ts';
import { fillTemplate, templateProblem } from './url-template.ts';

const template = `http://localhost/items/\${key}?key=\${key}`;

it('keeps any value inside of its segment and its parameter', () => {
  const unit = fc.constantFrom(...'/\\?#&=%.@+ \nä', '%2e', '$&', `\${key}`);
  const property = fc.property(fc.string({ unit, minLength: 3 }), (key) => {
    const url = new URL(fillTemplate(template, () => key));
    expect(url.pathname.split('/').map(decodeURIComponent)).toEqual(['', 'items', key]);
    expect([...url.searchParams]).toEqual([['key', key]]);
  });
  fc.assert(property, { seed: 1 });
});

it.each(['', '.', '..'])("refuses '%s' in the path but not in the query", (key) => {
  expect(() => fillTemplate(template, () => key)).toThrow(DataError);
  expect(fillTemplate(`http://localhost/?key=\${key}`, () => key)).toBe(`http://localhost/?key=${key}`);
});

it.each([
  [`http://localhost\${key}/`, 'only in the path'],
  [`http:///\${key}`, 'starts with http'],
  ['localhost:80', 'starts with http'],
  ['http://user:secret@localhost/', 'http.password'],
  [`http://localhost/\${value}`, "'value' is not a placeholder"],
])('refuses the template %s', (text, problem) => {
  expect(templateProblem(text, ['key'])).toContain(problem);
});
