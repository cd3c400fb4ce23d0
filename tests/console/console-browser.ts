import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { type ConsoleCluster, passwords, type UserName } from './console-cluster.ts';

/** A machine that is busy with other tests is slow. */
export const patience = { timeout: 40_000 };
export const markup = '<img src=x onerror=alert(1)>';
export const phone = { viewport: { width: 360, height: 740 }, colorScheme: 'dark' } as const;

/** One user's browser tab with the console. */
export class ConsoleTab implements AsyncDisposable {
  readonly page: Page;
  /** Script errors, violations of the content security policy, alerts and requests to other hosts. */
  readonly surprises: string[] = [];
  readonly #origin: string;

  private constructor(page: Page, origin: string) {
    this.page = page;
    this.#origin = origin;
    page.setDefaultTimeout(patience.timeout);
    page.on('pageerror', (error) => this.surprises.push(error.message));
    page.on('console', (message) => {
      // Chromium reports each rejected request, which the page handles.
      if (!message.text().startsWith('Failed to load resource')) this.surprises.push(message.text());
    });
    page.on('dialog', (dialog) => {
      this.surprises.push(dialog.message());
      void dialog.dismiss();
    });
    page.on('request', (request) => {
      if (![origin, 'data:', 'blob:'].some((own) => request.url().startsWith(own))) this.surprises.push(request.url());
    });
  }

  /** Opens a tab with its own cookies, and signs in if a user is given. */
  static async open(
    browser: Browser,
    cluster: Pick<ConsoleCluster, 'url'>,
    user?: UserName,
    options: BrowserContextOptions = {},
  ): Promise<ConsoleTab> {
    const page = await browser.newPage({ ignoreHTTPSErrors: true, reducedMotion: 'reduce', ...options });
    const tab = new ConsoleTab(page, cluster.url());
    if (user === undefined) return tab;
    await tab.visit('');
    await tab.signIn(user, passwords[user]);
    await page.locator('.shell').waitFor();
    return tab;
  }

  /** Loads a path below `/console`. */
  async visit(path: string): Promise<void> {
    await this.page.goto(`${this.#origin}/console${path}`);
  }

  async signIn(user: string, password: string): Promise<void> {
    await this.fill({ User: user, Password: password });
    await this.page.keyboard.press('Enter');
  }

  button(name: string): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  row(text: string | RegExp): Locator {
    return this.page.locator('main tbody tr', { hasText: text });
  }

  /** Waits until a text is visible. */
  async see(text: string | RegExp, within = 'main'): Promise<void> {
    try {
      await this.page.locator(within, { hasText: text }).first().waitFor();
    } catch (cause) {
      throw new Error(`${within} lacks ${text}. The page shows:\n${await this.page.textContent('body')}`, { cause });
    }
  }

  /** Sets fields by their labels. A list selects an option, and a boolean sets a checkbox. */
  async fill(fields: Readonly<Record<string, string | boolean | [option: string]>>): Promise<void> {
    for (const [label, value] of Object.entries(fields)) {
      const field = this.page.getByLabel(label, { exact: true });
      if (typeof value === 'string') await field.fill(value);
      else if (typeof value === 'boolean') await field.setChecked(value);
      else await field.selectOption(value);
    }
  }

  /** Returns the controls without a name, the elements that only injected markup creates, and what is too wide. */
  flaws(): Promise<string[]> {
    return this.page.evaluate(findFlaws);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.page.close();
  }
}

/** The script is a string, because the DOM types are not available in this program. */
const findFlaws = `(() => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const nameless = all('a, button, input:not([type=hidden]), select, textarea, progress').filter(
    (element) => !element.ariaLabel && !element.labels?.length && !(element.matches('a, button') && element.textContent),
  );
  const wide = all('html, dialog, .card, .table').filter((element) => element.scrollWidth > element.clientWidth + 1);
  const foreign = all('body :is(img, script, b, iframe, [onload], th:not([scope]))');
  return [...nameless, ...wide, ...foreign].map((element) => element.outerHTML.slice(0, 200));
})()`;
