// Drives one page of headless Chromium for tests/cluster/monitoring/dashboard_test.py. Each line
// of standard input is a JSON list of a command and its arguments, and gets one line of JSON back.
import {execFileSync} from 'node:child_process';
import {createInterface} from 'node:readline';
import {chromium} from 'playwright-core';

const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ??
      execFileSync('sh', ['-c', 'command -v chromium'], {encoding: 'utf8'}).trim(),
  args: ['--disable-gpu', '--disable-quic'],
});
const page = await browser.newPage({viewport: {width: 1280, height: 860}});
const errors = [];
const origins = new Set();
page.on('pageerror', (error) => errors.push(String(error)));
page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
page.on('request', (request) => origins.add(new URL(request.url()).origin));

const commands = {
  open: async (url) => (await page.goto(url))?.headers() ?? null,
  evaluate: (expression) => page.evaluate(expression),
  press: (key) => page.keyboard.press(key),
  resize: (width, height) => page.setViewportSize({width, height}),
  scheme: (colorScheme) => page.emulateMedia({colorScheme}),
  screenshot: async (path) => void await page.screenshot({path, fullPage: true}),
  // From now on the page gets this text instead of the metaserver's overview.
  replaceOverview: async (body) => void await page.route(
      '**/api/v1/overview', (route) => route.fulfill({body, contentType: 'application/json'})),
  // The next requests for the overview get no response.
  stallOverview: async (times) => void await page.route('**/api/v1/overview', () => {}, {times}),
  errors: () => errors,
  origins: () => [...origins],
};

for await (const line of createInterface({input: process.stdin})) {
  const [name, ...parameters] = JSON.parse(line);
  try {
    console.log(JSON.stringify({value: await commands[name](...parameters) ?? null}));
  } catch (error) {
    console.log(JSON.stringify({error: String(error)}));
  }
}
await browser.close();
