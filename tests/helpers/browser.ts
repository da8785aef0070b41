/** Chromium, for the tests of the console. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import axe from 'axe-core';
import { type Browser, chromium, type Page } from 'playwright-core';
import tap, { type Test } from 'tap';
import { startServer } from './library.js';
import { LONG_RUN_ONLY } from './long-run.js';
import { USER_ENV } from './packed.js';
import { untilReply } from './until.js';

const CHROMIUM = (process.env.PATH ?? '')
  .split(delimiter)
  .map((folder) => join(folder, 'chromium'))
  .find((path) => existsSync(path) && spawnSync(path, ['--version']).status === 0);

/** Options for a test that needs the browser. */
export const WITH_BROWSER = { skip: !CHROMIUM && 'SKIPPED: chromium is not on this machine' };
/** The same, for a test that is left to the long run. */
export const LONG_WITH_BROWSER = { skip: WITH_BROWSER.skip || LONG_RUN_ONLY.skip };

const launched: { browser?: Promise<Browser> } = {};
// This runs once, so the runner gives each file that imports this module its own process.
tap.teardown(async () => (await launched.browser)?.close());

/**
 * Opens a page. The test fails if the page throws, or breaks its content security policy.
 *
 * @param options - Those of Playwright's `newContext`.
 */
export async function openPage(t: Test, url: string, options = {}): Promise<Page> {
  launched.browser ??= chromium.launch({ executablePath: CHROMIUM as string, env: USER_ENV });
  const context = await (await launched.browser).newContext(options);
  context.setDefaultTimeout(60_000);
  const page = await context.newPage();
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(`${error.stack}`));
  page.on('dialog', (dialog) => problems.push(`alert: ${dialog.message()}`));
  page.on('console', (message) => {
    if (/Content Security Policy|Trusted/.test(message.text())) problems.push(message.text());
  });
  t.teardown(async () => {
    await context.close();
    if (problems.length > 0) throw new Error(problems.join('\n'));
  });
  await page.goto(url);
  return page;
}

/** An in-process server in real time, and a page of its console. */
export async function openConsole(t: Test, options = {}, hash = '') {
  const started = await startServer(t, {
    clock: 'system',
    modules: ['json', 'bloom', 'timeseries'],
    ...options,
  });
  const { url } = await started.server.console();
  return { ...started, url, page: await openPage(t, url + hash) };
}

export function goTo(page: Page, hash: string): Promise<unknown> {
  return page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
}

/** Resolves when the visible text of an element matches. Runs of white space count as one blank. */
export function shows(page: Page, selector: string, wanted: RegExp): Promise<void> {
  return untilReply(() => textIn(page, selector), wanted);
}

export async function textIn(page: Page, selector: string): Promise<string> {
  return (await page.locator(selector).allInnerTexts()).join(' ').replace(/\s+/g, ' ').trim();
}

export function press(page: Page, name: string | RegExp): Promise<void> {
  return page.getByRole('button', { name, exact: true }).last().click();
}

export async function signIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel('User', { exact: true }).fill(user);
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
}

/** Runs a line in the command line. */
export async function enter(page: Page, line: string): Promise<void> {
  await page.getByRole('textbox', { name: 'Command' }).fill(line);
  await page.keyboard.press('Enter');
}

/**
 * The regions that may scroll, and that the keyboard cannot reach. axe reports one only while it overflows, which
 * depends on the data that has arrived.
 */
const UNREACHABLE_REGIONS = `{
  const isTabStop = (one) => one.tabIndex >= 0 && !one.disabled;
  [...document.querySelectorAll('body :not(:empty)')]
    .filter((one) => /auto|scroll/.test(getComputedStyle(one).overflow))
    .filter((one) => ![one, ...one.querySelectorAll('*')].some(isTabStop))
    .map((one) => one.cloneNode().outerHTML);
}`;

/** What axe finds wrong with the page, what the keyboard cannot scroll, and whether it is wider than its window. */
export async function findings(page: Page): Promise<string[]> {
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>(
    "axe.run({ resultTypes: ['violations'] })",
  );
  const isWide = await page.evaluate(
    "[document.documentElement, document.querySelector('main')].some((one) => one.scrollWidth > innerWidth)",
  );
  const unreachable = await page.evaluate<string[]>(UNREACHABLE_REGIONS);
  return [
    ...violations.map(
      ({ id, nodes: [{ html, failureSummary }] }) => `${id}: ${html} ${failureSummary}`,
    ),
    ...unreachable.map((html) => `the keyboard cannot scroll ${html}`),
    ...(isWide ? ['it is wider than its window'] : []),
  ];
}
