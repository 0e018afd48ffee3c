// People at the key browser, in Chromium. A TLS proxy stands in for the ingress controller. Screenshots go to artifacts/sign-in.
//   usage: node person.mjs CHROMIUM BROWSER_URL [BACKEND_HOST:PORT PEM_FILE PROVIDER_LOG]     with ROOT_PASSWORD
// Without a backend there is no proxy, and people only sign in.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import { createServer } from 'node:tls';
import { chromium } from 'playwright-core';

const [executablePath, url, backend, pem, providerLog] = process.argv.slice(2);
const [host, port] = backend?.split(':') ?? [];
const ingress = backend
  && createServer({ cert: readFileSync(pem), key: readFileSync(pem) }, client => pipeline(client, connect(port, host), client, () => {}));
ingress?.listen(443, '127.0.0.1');

const browser = await chromium.launch({ executablePath, args: ['--disable-gpu', `--host-resolver-rules=MAP ${new URL(url).hostname} 127.0.0.1`] });
let page;
let frames = 0;

const screenshot = name => page.screenshot({ path: `artifacts/sign-in/${name}.png` });
const renewals = () => readFileSync(providerLog, 'utf8').split('granted refresh_token').length - 1;

async function open() {
  page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(120_000);
  page.on('websocket', socket => socket.on('framereceived', () => frames++));
  await page.goto(new URL('keys', url).href);
}

async function usePassword() {
  await page.getByLabel('User').fill('root');
  await page.getByLabel('Password').fill(process.env.ROOT_PASSWORD);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('treeitem').filter({ hasText: 'customers/' }).waitFor();
}

async function signOn(name) {
  await page.getByText('Continue with single sign-on').click();
  await page.getByPlaceholder('Enter any login').fill(name);
  await page.getByPlaceholder('and password').fill('any');
  await page.getByRole('button', { name: 'Sign-in' }).click();
  await page.getByRole('button', { name: 'Continue' }).click();
}

async function checkAccess() {
  // Passwords work too, even when a visitor with a session returns from the provider's site.
  await open();
  await usePassword();
  await page.getByRole('link', { name: 'root' }).click();
  await signOn('bob');
  await page.getByText('The cluster does not accept bob@example.com').waitFor();
  await screenshot('refused');
  await usePassword();
  await page.getByRole('link', { name: 'root' }).click();
  await page.getByRole('button', { name: 'Sign out' }).click();

  await open();
  await signOn('ann');
  await page.getByRole('treeitem').filter({ hasText: 'config/' }).waitFor();
  assert.equal(await page.getByRole('treeitem').filter({ hasText: 'customers/' }).count(), 0, "ann sees the service's keys");
  assert.ok(frames > 0, 'the page uses no WebSocket');
}

async function changeSetting() {
  assert.deepEqual((await page.context().cookies(url)).filter(cookie => !cookie.secure || !cookie.httpOnly), []);
  await page.getByRole('link', { name: 'Settings' }).click();
  await page.getByText('1 of 1 applied').waitFor();

  // After three half-lives, her first token has expired.
  while (renewals() < 3) await setTimeout(200);

  const dialog = page.locator('fluent-dialog-body');
  await page.getByLabel('Edit Shop:Price').click();
  await dialog.getByLabel('Value').fill('42');
  await dialog.getByText('Review').click();
  await dialog.getByText('Save', { exact: true }).click();
  await page.getByRole('region', { name: 'History' }).getByText('ann@example.com').waitFor();
}

try {
  await checkAccess();
  if (backend) await changeSetting();
} finally {
  await screenshot('last');
  await browser.close();
  ingress?.close();
}
