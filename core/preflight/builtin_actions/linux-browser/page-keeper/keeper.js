// Brings the kiosk's start page back. docs/guides/browser-kiosk.md has the rule.
//
// Every few seconds, it looks at the front tab of each window. It acts only on evidence of a fault,
// so a page that it cannot inspect is left alone. Its settings come from host.sh, which also writes
// the log: without that script it does nothing, and so hides nothing.
//
// Chromium keeps a copy of this file in the profile. After an edit, raise the manifest's version.

const LOOK_S = 2; // between two looks, and for a page to answer
const RETRY_S = 10; // between two tries of the start page, and for its server to answer
const HANG_LOOKS = 10; // without an answer: about 40 seconds
const BUSY_LOOKS = 7; // of those. Even a hanging process sleeps while its garbage is collected
const INPUT_S = 15; // the shortest time for which Chromium can tell whether the desktop had input

let startPage;
let idleS;
const tabs = new Map(); // what we remember of each tab, by its ID

const clock = () => performance.now() / 1000; // a kiosk's date may jump
const sleep = (seconds, value) => new Promise((done) => setTimeout(done, seconds * 1000, value));
const askHost = (request) => chrome.runtime.sendNativeMessage("preflight.page_keeper", { request });
const log = (text) => askHost(`log ${text}`);

function memoryOf(tabId) {
  if (!tabs.has(tabId)) tabs.set(tabId, { aliveAt: clock(), triedAt: -Infinity, busy: [] });
  return tabs.get(tabId);
}

// --- The start page

// Complete an address as the browser's command line does.
function toUrl(text) {
  if (text.startsWith("/")) return new URL(`file://${text}`);
  return new URL(/^[a-z][a-z+-]*:(?!\d)/i.test(text) ? text : `http://${text}`);
}

// Return the status of the start page, or Infinity if its server does not answer.
async function fetchStatus() {
  if (!startPage.protocol.startsWith("http")) return 200;
  const withoutLogin = startPage.origin + startPage.pathname + startPage.search;
  const signal = AbortSignal.timeout(RETRY_S * 1000);
  try {
    const answer = await fetch(withoutLogin, { cache: "no-store", credentials: "include", signal });
    await answer.body?.cancel(); // it may be a film
    return answer.status;
  } catch {
    return Infinity;
  }
}

// A 404 in the middle of a deploy would stay on the screen, since it is no fault.
const isStartPageAway = () => fetchStatus().then((status) => status >= 500 || status === 404);

// A discarded tab cannot ask "Leave site?". Discarding may give it a new ID.
async function closeTab(tab) {
  const discarded = await chrome.tabs.discard(tab.id).catch(() => null);
  await chrome.tabs.remove((discarded ?? tab).id);
}

const loadStartPage = (tab) => chrome.tabs.update(tab.id, { url: startPage.href });

// Use a new tab. A living page could refuse to leave, or only scroll to the start page's #fragment,
// and a crashed tab would not get the keyboard back.
async function replaceWithStartPage(tab) {
  const { type } = await chrome.windows.get(tab.windowId);
  if (type !== "normal") return loadStartPage(tab); // such a window cannot have a second tab
  await chrome.tabs.create({ url: startPage.href, windowId: tab.windowId, index: 0 });
  await closeTab(tab);
}

// The first tab of the oldest window comes first. It is the kiosk's own.
async function listTabs() {
  const all = await chrome.tabs.query({});
  return all.sort((a, b) => a.windowId - b.windowId || a.index - b.index);
}

// --- Faults

// This runs in the page.
function describePage() {
  return {
    state: "shown",
    status: performance.getEntriesByType("navigation")[0]?.responseStatus,
    offlineOrigin: navigator.serviceWorker?.controller ? location.origin : null,
  };
}

// The state is "shown", "crashed", "silent", "error" for the browser's own error page, or "unknown".
async function inspect(tab) {
  if (tab.status === "unloaded" && !tab.discarded) return { state: "crashed" };
  const script = { target: { tabId: tab.id }, func: describePage, injectImmediately: true };
  const answer = chrome.scripting.executeScript(script).then(
    ([frame]) => frame?.result ?? { state: "unknown" },
    // webNavigation's errorOccurred would also be true for a working page that began a download.
    (error) => ({ state: error.message.includes("showing error page") ? "error" : "unknown" }),
  );
  const memory = memoryOf(tab.id);
  answer.then(() => {
    memory.busy = []; // a page that answers late is slow, but does not hang
  });
  return Promise.race([answer, sleep(LOOK_S, { state: "silent" })]);
}

// A page is also silent during a dialog or a slow load, but then its process sleeps. Return the
// process that has been busy for all of the silence, if there is one.
async function findHungProcess(memory) {
  const { pids } = await askHost("busy");
  memory.busy = [...memory.busy, pids].slice(-HANG_LOOKS);
  if (memory.busy.length < HANG_LOOKS) return undefined;
  return pids.find((pid) => memory.busy.filter((busy) => busy.includes(pid)).length >= BUSY_LOOKS);
}

// The browser also uses its error page behind a login prompt, and for a 404 without a body. The
// error is missing if the page failed before this worker had started.
async function isWorthRetrying(error) {
  if (/INVALID_AUTH_CREDENTIALS|PROXY_AUTH_REQUESTED/.test(error)) return false;
  if (error && error !== "net::ERR_HTTP_RESPONSE_CODE_FAILURE") return true;
  const status = await fetchStatus();
  const hasNewLogin = status === 401 && Boolean(error);
  return status < 400 || status >= 500 || hasNewLogin;
}

// Close a tab that a page has opened, since a second start page would play behind the first.
async function repair(tab, showStartPage) {
  const [own] = await listTabs();
  const { type } = await chrome.windows.get(tab.windowId);
  const wasOpened = tab.id !== own.id && (tab.openerTabId !== undefined || type === "popup");
  await (wasOpened ? closeTab(tab) : showStartPage(tab));
}

async function repairCrash(tab, memory) {
  const cause = memory.wasKilled ? "hung" : "crashed";
  await askHost(`crash ${Math.floor(clock() - memory.aliveAt)} ${cause}`);
  tabs.delete(tab.id);
  await repair(tab, replaceWithStartPage);
}

async function repairError(tab, page, memory) {
  if (tab.pendingUrl || clock() - memory.triedAt < RETRY_S) return;
  memory.triedAt = clock();
  const isOwnPage = page.state === "shown";
  if (!isOwnPage && !(await isWorthRetrying(memory.error))) return;

  const cause = isOwnPage ? `status ${page.status}` : (memory.error ?? "an error");
  if (cause !== memory.loggedCause) await log(`the page failed with ${cause}: trying the start page`);
  memory.loggedCause = cause;

  // This may be a service worker's offline page, so it stays until there is a better one.
  if (isOwnPage && (await isStartPageAway())) return;
  // While we asked the server, the page or the browser may have tried again.
  const current = await chrome.tabs.get(tab.id);
  if (current.pendingUrl || !hasFailed(await inspect(current))) return;
  await repair(tab, isOwnPage ? replaceWithStartPage : loadStartPage);
}

const hasFailed = (page) => page.state === "error" || page.status >= 500;

async function keepPage(tab, page) {
  const memory = memoryOf(tab.id);
  if (page.state === "crashed") return repairCrash(tab, memory);
  if (page.state === "silent") {
    // A new tab could be given the same process. So kill that, and let the next look find a crash.
    const pid = await findHungProcess(memory);
    if (pid) await askHost(`kill ${pid}`);
    memory.wasKilled ||= Boolean(pid);
    return;
  }
  Object.assign(memory, { aliveAt: clock(), wasKilled: false });
  if (hasFailed(page)) await repairError(tab, page, memory);
  else if (page.state === "shown") memory.loggedCause = null;
}

// --- Visitors

let usedAt = null; // null while nobody has touched the start page

// The storage outlives this worker, which Chromium may end at any time.
function setUsedAt(time) {
  usedAt = time;
  chrome.storage.session.set({ isTouched: time !== null });
}

// The manifest covers only the pages that load after this extension has.
async function listenInOpenPages() {
  for (const tab of await listTabs()) {
    const script = { target: { tabId: tab.id, allFrames: true }, files: ["touches.js"] };
    chrome.scripting.executeScript(script).catch(console.warn); // a slow page must not hold us up
  }
}

// touches.js is blind in a PDF, a dialog and the browser's own pages. Only there do we ask the
// desktop, which may take a film for a visitor, and takes the sign-in for one.
async function hasUnseenInput(tab, page) {
  const isActive = (await chrome.idle.queryState(INPUT_S)) === "active";
  if (!isActive || clock() < 2 * INPUT_S) return false;
  if (page.state !== "shown") return usedAt !== null;
  const target = { tabId: tab.id, allFrames: true };
  const script = { target, func: () => document.contentType, injectImmediately: true };
  const frames = await Promise.race([chrome.scripting.executeScript(script), sleep(LOOK_S, [])]);
  return frames.some((frame) => frame.result === "application/pdf");
}

async function returnIfIdle() {
  if (usedAt === null) return;
  const [own, ...others] = await listTabs();
  if ([own, ...others].some((tab) => tab.audible)) usedAt = clock();
  const isIdle = () => clock() - usedAt >= idleS;
  if (!isIdle()) return;

  const worksOffline = (await inspect(own)).offlineOrigin === startPage.origin;
  if (!worksOffline && (await isStartPageAway())) return sleep(RETRY_S);
  if (!isIdle()) return; // somebody came while we asked
  await log("nobody is using the page: back to the start page");
  await replaceWithStartPage(own);
  setUsedAt(null);
  await Promise.allSettled(others.map(closeTab));
}

// --- The loop

async function lookAt(tab) {
  const page = await inspect(tab);
  await keepPage(tab, page);
  if (idleS && (await hasUnseenInput(tab, page))) setUsedAt(clock());
}

async function run() {
  const settings = await askHost("settings");
  startPage = toUrl(settings.url);
  idleS = settings.idle_minutes * 60;
  if ((await chrome.storage.session.get()).isTouched) usedAt = clock();
  if (idleS) await listenInOpenPages();
  await log("the page is being watched");
  for (;;) {
    // A step fails if its tab closes meanwhile. The next look sees what is there instead.
    await Promise.allSettled((await chrome.tabs.query({ active: true })).map(lookAt));
    if (idleS) await returnIfIdle().catch(console.warn);
    await sleep(LOOK_S);
  }
}

chrome.webNavigation.onErrorOccurred.addListener(({ tabId, frameId, error }) => {
  if (frameId === 0 && error !== "net::ERR_ABORTED") memoryOf(tabId).error = error;
});
chrome.tabs.onRemoved.addListener((tabId) => tabs.delete(tabId));
chrome.tabs.onReplaced.addListener((_newId, oldId) => tabs.delete(oldId));
chrome.runtime.onMessage.addListener(() => setUsedAt(clock()));

// Chromium starts a worker only for an event that it listens to. The alarm revives a crashed one.
chrome.runtime.onStartup.addListener(() => {});
chrome.alarms.onAlarm.addListener(() => {});
chrome.alarms.create({ periodInMinutes: 0.25 });
run();
